// restore_steps: takes the steps of restore_plan.hpp for the groups that this node restores.
// Independent of how the plan was made. Not thread-safe; advance() blocks.
//
// Bound: `active_max` groups of kinds are in progress at a time, so only those have a single voter.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "backup/backup_file.hpp"
#include "backup/restore_plan.hpp"
#include "backup/restored_state.hpp"
#include "backup/state_copies.hpp"

namespace troupe::groups {

class restore_steps {
 public:
  static constexpr std::size_t active_max = 256;

  struct progress {
    bool is_done = false;
    std::size_t restored = 0;  ///< groups
    std::string obstacle{};
  };

  /// Stores a group's changed voters in the plan's file. False if that fails.
  using voters_writer = std::function<bool(const restored_group&)>;

  /// `plan` must outlive this object. Once it is done, that has only the restored groups.
  restore_steps(node& on, const state_copies& states, const std::string& file, restore_plan& plan,
                voters_writer store_voters, std::function<bool()> is_stopped);

  /// Call it about ten times a second.
  progress advance();
  /// From now on it installs no state, and only brings back the voters that it has demoted.
  void abandon();

 private:
  using clock = std::chrono::steady_clock;

  struct independent_group {
    restored_group wanted;
    raft::group_id id;
    restore_step step = restore_step::none;  ///< the last one that was begun
    std::weak_ptr<const void> in_flight{};
    clock::time_point repeat_at{};
    clock::time_point changed_at{};  ///< its step
  };

  /// False unless they are done.
  bool advance_together(node_status now);
  /// True if the group is done, has failed or is removed.
  bool advance(independent_group& group, const group_status* now, const node_status& self);
  void advance_kinds(const node_status& self);
  /// Whether it is removed, or has failed because it is no longer placed on this node.
  bool has_left(const independent_group& group);
  /// False if the group must take no step yet.
  [[nodiscard]] bool update_voters(restored_group& wanted, const group_status& now) const;
  /// Adds the group to the plan's, unless it has failed.
  void finish(restored_group wanted, raft::group_id id);
  /// The result expires when the step has ended, whatever its outcome.
  std::weak_ptr<const void> begin(restore_step step, restored_group& wanted,
                                  const group_status& now, const codec::membership_request& back);
  /// If the group must keep its state, this changes `wanted.at` so that its voters come back next.
  std::weak_ptr<const void> take_state(restored_group& wanted, const group_status& now);
  /// Moves the reader to the group's records. If it has accounts, it first reads them into `state`.
  raft::expected<codec::backup_group, std::string> go_to_saved(const std::string& name,
                                                               raft::group_id id,
                                                               wanted_state& state);
  /// Checks the group's data a last time. Returns the index that the replica had applied before.
  raft::expected<raft::log_index, std::string> still_empty_at(const group_status& now);
  void log_failure(const std::string& group, const std::string& why);

  node& node_;
  const state_copies& states_;
  indexed_backup backup_;
  restore_plan& plan_;
  const voters_writer store_voters_;
  const std::function<bool()> is_stopped_;
  bool is_abandoned_ = false;
  std::vector<raft::node_id> reached_;

  restore_plan together_;  ///< all groups but those of kinds
  bool is_together_done_ = false;
  clock::time_point together_at_{};
  std::size_t together_restored_ = 0;

  std::deque<independent_group> waiting_;
  std::list<independent_group> active_;
  std::vector<restored_group> restored_;
  std::map<raft::group_id, std::string> stalled_;  ///< with their obstacles
  std::string last_failure_;                       ///< of making a state
};

}  // namespace troupe::groups
