// rescue_steps: derives the next step of a rescue from what the survivors report. Pure: the
// caller takes the step, notes it in the history, and surveys again. See docs/internals/backup.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "backup/rules/job_report.hpp"
#include "groups/rescue_view.hpp"

namespace troupe::groups {

using node_set = std::set<raft::node_id>;

/// Of one group. An attempt also fails when its plan has just become outdated.
inline constexpr std::size_t rescue_refusals_max = 5;

/// It matters only if another survivor runs the group. On the wire: do not change.
inline constexpr std::string_view unregistered_trouble =
    "it stores a replica, but its program has not added the kind";

struct surveyed_replica {
  /// A kind's group has its exact name, because a survivor may still run an earlier one.
  std::string group;
  rescue_view view{};
  std::string trouble{};  ///< why the view has only `self`, such as that it is being loaded
};

struct rescue_facts {
  node_set surveyed{};  ///< all their replicas are listed
  std::vector<surveyed_replica> replicas{};
  std::set<std::string> kinds{};
  /// The groups to rescue, besides the directory. Without placement, so are all groups of kinds.
  std::set<std::string> expected{};

  // With placement.
  bool is_placed = false;
  bool is_paused = false;
  node_set given_up{};                                  ///< by a rescue that has not finished
  std::vector<std::string> unknown{};                   ///< to the directory
  std::map<std::string, node_set> without_survivors{};  ///< with their nodes

  void add(raft::node_id node, std::vector<surveyed_replica> its);
};

struct rescue_decisions {
  /// No other node is given up. None: any that a group without a quorum cannot reach.
  std::optional<node_set> lost{};
  bool adopts = false;
  bool recreates = false;
};

struct due_rescue {
  std::string group;  ///< as in surveyed_replica
  rescue_view best;
};

/// What this run has done.
struct rescue_history {
  std::map<std::string, rescue_view> rescued{};  ///< by group, with the view that was chosen
  /// By group, each error of an attempt to rescue it.
  std::map<std::string, std::vector<std::string>> refusals{};
  bool has_timed_out = false;  ///< while it waited for groups of kinds
  bool has_paused = false;
  bool has_reset = false;
  bool has_removed = false;
  bool has_resumed = false;
  std::set<std::string> settled{};  ///< the groups that the reset has adopted or recreated

  /// After an attempt to rescue `due`; `refused` has the errors by group.
  void note(const std::vector<due_rescue>& due, const std::map<std::string, std::string>& refused);
};

struct rescue_needs {
  std::vector<due_rescue> due{};  ///< the directory is the first
  node_set lost{};
  /// Of the directory, a fixed group or a shard. It stops the rescue of all groups.
  std::string obstacle{};
  bool is_hopeless = false;  ///< waiting does not remove the obstacle
  /// Of the groups of kinds, by name. Each stops only its own.
  std::map<std::string, std::string> troubles{};
  bool needs_reset = false;  ///< of placement
};

rescue_needs assess_rescue(const rescue_facts& facts, const rescue_decisions& decided,
                           const rescue_history& history);

/// What an operator confirms.
struct planned_rescue {
  std::vector<due_rescue> due{};
  node_set lost{};
  bool has_work = false;
  // Groups that the directory does not know.
  std::vector<std::string> adopted{};
  std::vector<std::string> unknown{};
  // Groups without survivors.
  std::vector<std::string> recreated{};
  std::vector<std::string> abandoned{};
};

planned_rescue plan_of(const rescue_facts& facts, const rescue_decisions& decided,
                       const rescue_needs& needs);

/// Those without survivors that this run has not recreated.
std::vector<std::string> abandoned_groups(const rescue_facts& facts, const rescue_history& history);

enum class rescue_action : std::uint8_t {
  wait,
  rescue,
  pause_placement,
  reset_placement,
  remove_nodes,
  resume_placement,
  // After the next three, placement stays paused.
  needs_recreate,  ///< the caller must give that option, for the shards without survivors
  needs_adopt,     ///< likewise, for the unknown groups
  fail,            ///< some groups of kinds are not rescued
  done,
};

struct rescue_step {
  rescue_action action = rescue_action::done;
  rescue_needs needs{};  ///< for `rescue`, its `due` has those of this step
  std::string why{};     ///< of `wait`
};

rescue_step next_rescue_step(const rescue_facts& facts, const rescue_decisions& decided,
                             const rescue_history& history);

/// The groups that were rescued, or should have been. The directory is not among them.
job_report rescue_outcomes(const rescue_facts& facts, const rescue_needs& needs,
                           const rescue_history& history);

}  // namespace troupe::groups
