// placed_restore: restores a backup while placement is enabled, when no node votes in all groups.
// Pauses placement, sends each group to one of its voters, and resumes it when all are done. Also
// restores the groups that are sent to this node. Independent of HTTP.
//
// Thread-safe. All functions block.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "backup/node_calls.hpp"
#include "backup/restorer.hpp"

namespace troupe::groups {

class cluster_directory;

class placed_restore {
 public:
  placed_restore(std::shared_ptr<node> running, const std::shared_ptr<state_copies>& states);

  /// This node's view; empty if the cluster has no directory.
  [[nodiscard]] std::shared_ptr<const placement::directory> directory() const;
  /// Why the groups cannot be restored now: a voter is down, or one has data and not `replace`.
  [[nodiscard]] error objection_to(const std::vector<std::string>& groups, bool replace) const;
  /// Error change_pending: another node coordinates a restore, or a share is being restored.
  [[nodiscard]] error other_restore() const;
  /// Whether this node is checking or restoring a backup. Does not block.
  void set_coordinating(bool is_coordinating) { is_coordinating_ = is_coordinating; }
  /// Takes the next steps, and returns the groups that are restored on all their voters, with their
  /// indexes. The restore is complete when those are all. Keeps no state: call it again.
  raft::expected<std::vector<restored_group>, error> advance(const restore_plan& plan,
                                                             const std::string& file);
  void stop();

 private:
  [[nodiscard]] error set_paused(bool is_paused) const;
  [[nodiscard]] error send(raft::node_id to, const wanted_restore& share,
                           const std::string& file) const;
  call_result answer(const call_message& request);

  std::shared_ptr<node> node_;
  std::shared_ptr<cluster_directory> directory_;
  std::atomic<bool> stopping_ = false;
  std::atomic<bool> is_coordinating_ = false;
  restorer own_share_;
  node_calls calls_;  ///< last: its handlers use the others
};

}  // namespace troupe::groups
