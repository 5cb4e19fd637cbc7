// report_table: the newest report of each replica on this node and on its peers. A node asks a peer
// for what changed since its last request, so idle groups cost nothing. Thread-safe. Independent of
// what reports mean and of how they travel.
//
// Bound: one report per local replica and node, with the last `checkpoints_kept` checkpoints.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "codec/replica_report.hpp"

namespace troupe::groups {

class report_table {
 public:
  /// About three seconds of a busy group: replicas that are further apart are compared later.
  static constexpr std::size_t checkpoints_kept = 64;

  /// `run` differs from that of every earlier process of this node.
  explicit report_table(std::uint64_t run) : run_(run) {}

  // ---- this node's replicas ---------------------------------------------------------------------
  /// `report` has the checkpoints since the last call. Returns it with all that are kept.
  /// Only `members` are sent it, unless the replica is faulty.
  codec::replica_report publish(codec::replica_report report, std::vector<raft::node_id> members);
  [[nodiscard]] codec::report_batch changes_for(const codec::report_request& request) const;
  /// The replica was deleted. Drops the peers' reports too.
  void forget(raft::group_id group);

  // ---- the peers' replicas ----------------------------------------------------------------------
  /// What to ask the peer for; none while the last request has no response.
  std::optional<codec::report_cursor> begin_request(raft::node_id peer);
  void received(raft::node_id peer, codec::report_batch batch);
  void request_failed(raft::node_id peer);

  using peer_reports = std::vector<std::pair<raft::node_id, codec::replica_report>>;
  /// Of the peers that responded to the last request.
  [[nodiscard]] peer_reports of_peers(raft::group_id group) const;
  /// The groups for which of_peers() changed since the last call.
  std::set<raft::group_id> take_changed();

 private:
  struct peer_entry {
    codec::report_cursor cursor;
    bool is_asked = false;
    bool has_responded = false;  ///< to the last request
    std::map<raft::group_id, codec::replica_report> reports;
  };
  struct own_entry {
    std::uint64_t revision = 0;
    codec::replica_report report;
    std::vector<raft::node_id> members;
  };

  const std::uint64_t run_;
  mutable std::mutex guard_;
  std::uint64_t revision_ = 0;
  std::map<raft::group_id, own_entry> own_;
  std::map<std::uint64_t, raft::group_id> by_revision_;
  std::map<raft::node_id, peer_entry> peers_;
  std::set<raft::group_id> changed_;
};

}  // namespace troupe::groups
