// node_protection: keeps a node from serving without a protection that it or its cluster has had,
// and decides when its peers must prove the identity secret. Nothing is replicated: a node with
// data relies on a record in its directory, and one without on the demands of its peers. See
// docs/internals/membership.md#protection. Thread-safe; independent of sockets and of HTTP.
//
// Both ends of a connection require the proof, because both send data. A node with --auth starts to
// require it:
// - at once if it starts empty, has no record yet, or has no other member, because nothing shows
//   that the cluster has been open;
// - if it has recorded a start without --auth, once a majority of the members has proved the secret
//   to it and the others are down, because they get the secret one at a time. A member counts as
//   down only once an attempt to connect has failed, so one that is merely slow is not locked out.
//
// An empty node exits when a peer rejects it for a missing protection. One with a cluster ID exits
// only once half of the directory's voters do, so a node that is protected too early cannot stop a
// majority. Below feature level 8, a peer that greets like 0.6.0 is exempt, because the cluster may
// still roll back.
//
// A node with --auth=false clears its record and requires nothing, but still proves a secret that
// it has. That is how a cluster turns authentication off node by node. The record holds no secret,
// so new secrets need no further step. A rescue keeps the record. A backup does not contain it:
// restored data has the protection of the cluster that receives it.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "actors/links/peer_proof.hpp"
#include "groups/peers/peer_table.hpp"
#include "troupe/node.hpp"

namespace troupe::groups {

class node_protection final : public actors::peer_guard {
 public:
  /// Starts a job that blocks on the disk.
  using background = std::function<void(std::function<void()>)>;

  node_protection(const node_options& options, std::shared_ptr<const peer_table> nodes,
                  background run);

  /// Compares the options with the record, and updates it. Call it before any other function.
  /// Blocks. `has_history` is false for a node that has never stored an entry.
  [[nodiscard]] std::optional<start_failure> open(bool has_history);
  /// The members may have changed.
  void review();
  /// Returns why this node must exit, if it must.
  [[nodiscard]] std::optional<std::string> rejected_by(raft::node_id peer,
                                                       const codec::hello_reply& response);
  void accepted_by(raft::node_id peer);

  [[nodiscard]] const std::vector<std::string>& secrets() const override { return secrets_; }
  [[nodiscard]] codec::group_level cluster_level() const override;
  [[nodiscard]] bool accepts(actors::proof_result result) const override;
  void proved(raft::node_id peer, codec::group_level its_cluster_level) override;

 private:
  [[nodiscard]] bool have_all_proved() const;

  const raft::node_id self_;
  const std::string cluster_;
  const std::string path_;
  const std::uint8_t present_;     ///< as bits of the record
  const std::uint8_t turned_off_;  ///< likewise
  const std::shared_ptr<const peer_table> nodes_;
  const background run_;
  std::vector<std::string> secrets_;
  std::atomic<bool> demands_proof_ = false;

  mutable std::mutex guard_;  ///< of the rest
  std::set<raft::node_id> proved_;
  std::set<raft::node_id> demanding_;  ///< the peers that reject this node for a missing protection
  codec::group_level peers_level_ = codec::group_level::level_0;  ///< the highest in their proofs
};

}  // namespace troupe::groups
