// snapshot_export: the followers that wait for a replica's next exported snapshot. One export runs
// at a time and serves them all.
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include "actors/messages.hpp"

namespace troupe::groups {

class snapshot_export {
 public:
  using snapshot_ptr = std::shared_ptr<const actors::exported_snapshot>;

  struct recipients {
    std::vector<raft::node_id> behind;  ///< need entries that are compacted
    raft::node_id to_repair;            ///< has the log, but its state is wrong
  };

  /// Both return true if the caller must start an export.
  [[nodiscard]] bool add_follower(raft::node_id node) {
    waiting_.behind.push_back(node);
    return !std::exchange(is_running_, true);
  }
  [[nodiscard]] bool add_repair(raft::node_id node) {
    waiting_.to_repair = node;
    return !std::exchange(is_running_, true);
  }
  void forget_followers() { waiting_.behind.clear(); }

  /// `snapshot` is null after a failure.
  [[nodiscard]] recipients finished(snapshot_ptr snapshot) {
    is_running_ = false;
    latest_ = std::move(snapshot);
    return std::exchange(waiting_, {});
  }
  /// Set from finished() until release(), by which time its senders hold it.
  [[nodiscard]] const snapshot_ptr& latest() const { return latest_; }
  void release() { latest_.reset(); }

 private:
  bool is_running_ = false;
  recipients waiting_;
  snapshot_ptr latest_;
};

}  // namespace troupe::groups
