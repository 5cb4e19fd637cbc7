// state_copies: reads and replaces the states of a running node's groups, for restores. Independent
// of the backup format and of how the members are brought into agreement.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "groups/member/prepared_state.hpp"
#include "persistence/state_store.hpp"
#include "raft/expected.hpp"
#include "troupe/error.hpp"

namespace troupe {

class node;

class state_copies {
 public:
  /// Keeps the node alive.
  explicit state_copies(std::shared_ptr<node> of) : node_(std::move(of)) {}

  /// Without `records` if the group has applied nothing here. Error: storage_failed.
  [[nodiscard]] raft::expected<persistence::pinned_state, error> pin(raft::group_id group) const;
  /// Has the replica replace its state with the snapshot in `directory`, consuming its files, if
  /// this node is the only voter, has the snapshot's configuration, and the `premise` still
  /// holds: see groups/member/prepared_state.hpp. The result expires when that has ended; a
  /// replica that has then applied the snapshot's index has the state.
  [[nodiscard]] std::weak_ptr<const void> replace(raft::group_id group,
                                                  const raft::snapshot_point& point,
                                                  groups::state_premise premise,
                                                  const std::string& directory) const;
  /// See request_gate::is_unused(). False for a group without a gate.
  [[nodiscard]] bool is_unused(raft::group_id group) const;
  /// For the caller's temporary files; emptied when the node starts.
  [[nodiscard]] std::string scratch_directory() const;
  /// Likewise, but kept across restarts.
  [[nodiscard]] std::string lasting_directory() const;

 private:
  std::shared_ptr<node> node_;
};

/// By the node's view of the directory, so also if no node has the app's code. An app's tenant is
/// a shard too.
bool is_shard_of_app(node& on, raft::group_id group);

}  // namespace troupe
