// directory_follower: while placement is disabled, gives the directory the members of the ordinary
// groups, and has it record them for the shards (following_rules.hpp).
//
// Only leaders are sure to know a current configuration. So any node asks the reference group's
// leader to send the wanted members to the directory's leader, which takes one step (part
// `#directory`). With one sender, an older list cannot overtake a newer one and undo its step.
//
// Thread-safe and non-blocking; each call has at most two requests per node in flight.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "cluster/cluster_parts.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "groups/requests/local_backend.hpp"
#include "groups/tables/neighbours.hpp"

namespace troupe::groups {

/// Whether a rescue on this node has given that node up, and it is not back. A rescue changes one
/// group at a time, so the others still list such a node. No group may add it again for that.
[[nodiscard]] bool is_away_since_rescue(const peer_table& nodes, raft::node_id id);

/// See group_placement::prepare_change. After it returns false, the directory keeper changes the
/// directory's voters for as long as the leader keeps asking, and undoes that if it gives up.
[[nodiscard]] bool prepare_directory(const node_facts& facts, const local_groups& groups,
                                     const cluster_directory& cluster, raft::group_id group,
                                     const raft::configuration& from,
                                     const raft::configuration& to);

class directory_follower : public std::enable_shared_from_this<directory_follower> {
 public:
  directory_follower(const cluster_parts& node, std::shared_ptr<local_backend> backend,
                     std::shared_ptr<neighbours> others);

  /// Starts responding to other nodes.
  void serve();

  /// Judged by this node's replicas, which may be out of date.
  [[nodiscard]] bool is_behind() const;
  /// False with placement enabled, and while the directory has no quorum.
  [[nodiscard]] bool can_follow() const;
  /// Asks for one step. `done` is called on any thread: with true if the directory has followed as
  /// far as it can.
  void follow(std::function<void(bool has_followed)> done) const;

 private:
  using responded = std::function<void(std::string_view response)>;

  [[nodiscard]] group_entry_ptr reference() const;
  [[nodiscard]] raft::configuration wanted_members(const raft::configuration& of_reference) const;
  [[nodiscard]] std::optional<raft::configuration> unrecorded_members(
      raft::group_id reference, const raft::configuration& peers) const;
  void ask_all(const std::string& request, responded done) const;
  void send_wanted(completion done) const;
  void take_step(const codec::address_book& book, completion done) const;

  std::shared_ptr<const node_facts> facts_;
  std::shared_ptr<const local_groups> groups_;
  std::shared_ptr<cluster_directory> cluster_;
  std::shared_ptr<const std::atomic<bool>> is_restoring_;
  std::shared_ptr<local_backend> backend_;
  std::shared_ptr<neighbours> others_;
};

}  // namespace troupe::groups
