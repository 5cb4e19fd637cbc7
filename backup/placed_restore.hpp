// placed_restore: restores a backup while placement is enabled, when no node votes in all groups.
// Holds the groups in place, sends each to one of its voters, and releases them when all are done.
// Also restores the groups that are sent to this node. Independent of HTTP.
//
// Thread-safe. All functions block.
//
// Each voter restores its groups, its *share*, like a backup of its own. If it is lost, the restore
// goes on without it and reports those groups as failed. A node accepts no backup while another one
// that it reaches is restoring.
//
// A hold must not keep groups from being repaired for ever, so the planner ignores it while its
// node is lost. Each hold has the next number. A node that returns and finds a later hold ends its
// own restore, because that could overwrite the later one and the writes since. The operator must
// then repeat it for the groups that the later one did not have. `troupectl placement resume` also
// ends a hold, but a restore that is still running takes it again.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "backup/node_calls.hpp"
#include "backup/restorer.hpp"
#include "cluster/placement/directory/commands.hpp"

namespace troupe::groups {

class cluster_directory;

class placed_restore {
 public:
  placed_restore(std::shared_ptr<node> running, const std::shared_ptr<state_copies>& states);

  /// This node's view; empty if the cluster has no directory.
  [[nodiscard]] std::shared_ptr<const placement::directory> directory() const;
  /// Why the groups cannot be restored now: a voter is down, or as for objection_to_data().
  /// A voter of an `independent` group may be down. Without a majority it is added to `failed`.
  [[nodiscard]] error objection_to(const std::vector<std::string>& groups,
                                   const std::string& origin,
                                   const std::set<std::string>& independent,
                                   std::map<std::string, std::string>& failed) const;
  /// Asks one voter of each group for restorer::objection_to().
  [[nodiscard]] error objection_to_data(const std::vector<std::string>& groups,
                                        const std::string& origin) const;
  /// Asks one voter of each group for restorer::check_restored().
  [[nodiscard]] error check_restored(const std::vector<std::string>& groups,
                                     const std::string& origin) const;
  /// Likewise for restorer::check_current().
  [[nodiscard]] error check_current(const restore_plan& plan) const;
  /// Error change_pending: another node coordinates a restore, or a share is being restored.
  [[nodiscard]] error other_restore(bool counts_shares = true) const;
  /// Whether this node is checking or restoring a backup. Does not block.
  void set_coordinating(bool is_coordinating) { is_coordinating_ = is_coordinating; }
  /// The groups of that backup. Until they are known, it may have any. Does not block.
  void set_groups(const std::vector<std::string>& groups);
  /// Takes the next steps. Keeps no state: call it again. Once it is done, `plan` has the restored
  /// groups with their indexes, and those that have failed.
  raft::expected<restore_steps::progress, error> advance(restore_plan& plan,
                                                         const std::string& file);
  void stop();

 private:
  /// Sends `request` to one voter of each group, with its groups. Returns the first error.
  [[nodiscard]] error ask_voters(const std::vector<std::string>& groups,
                                 call_message request) const;
  /// The command that keeps placement from changing the plan's groups, unless that is in force.
  [[nodiscard]] std::optional<placement::command> missing_hold(
      const restore_plan& plan, const placement::directory& state) const;
  /// Sends the share unless its node has it. Returns its last plan once it is done.
  raft::expected<std::optional<restore_plan>, error> advance_share(
      raft::node_id node, const wanted_restore& share, const placement::directory& state,
      const std::string& file, restore_steps::progress& out) const;
  [[nodiscard]] error send(raft::node_id to, const wanted_restore& share,
                           const std::string& file) const;
  call_result answer(const call_message& request);

  std::shared_ptr<node> node_;
  std::shared_ptr<cluster_directory> directory_;
  std::atomic<bool> stopping_ = false;
  std::atomic<bool> is_coordinating_ = false;
  std::mutex names_guard_;
  std::set<std::string> names_;  ///< of those groups, with an app's name in place of its shards
  restorer own_share_;
  node_calls calls_;  ///< last: its handlers use the others
};

/// Error change_pending: a node that this one reaches is checking or restoring a backup of the app.
/// Only a shard's own mark is proof against a race or a lost node, but a single shard has none, and
/// it covers neither the start nor the end of a restore. Never blocks; `done` is called once, on
/// any thread.
void check_not_being_restored(node& running, const std::string& app,
                              std::function<void(error)> done);

}  // namespace troupe::groups
