// reconcile: the next step that takes a group towards its desired placement. The group's leader
// asks again after every change. No progress is stored, so a new leader simply continues.
// Independent of the planner, and of how changes are proposed.
#pragma once

#include <cstdint>

#include "cluster/placement/directory/records.hpp"
#include "raft/configuration.hpp"
#include "raft/configuration_change.hpp"

namespace troupe::placement {

/// A leader's knowledge of its own group.
struct leader_view {
  raft::configuration peers;  ///< the latest in its log
  /// `peers` is committed, and so is an entry of the leader's term (Thesis §4.1).
  bool is_committed = false;
  generation recorded;            ///< the highest that a configuration entry carries
  raft::log_position configured;  ///< the entry of `peers`, or any committed entry after it
  node_list responding;           ///< as for raft::check_majority(), including the leader
  node_list caught_up;            ///< close enough to the commit index to be promoted
};

enum class step_kind : std::uint8_t {
  wait_for_commit,     ///< the configuration is joint or uncommitted
  wait_for_directory,  ///< this node's replica of the directory is behind the group's log
  wait_for_catch_up,
  wait_for_majority,
  remove_learner,
  add_learner,
  change_voters,
  record_generation,
  report_converged,  ///< with the group's generation and leader_view::configured
  done,
};

struct reconcile_step {
  step_kind kind = step_kind::done;
  /// To be proposed if it has changes. The caller puts the group's generation in its context.
  raft::configuration_change change;
};

/// `group` may come from a stale replica of the directory.
reconcile_step reconcile(const group_record& group, const leader_view& leader);

}  // namespace troupe::placement
