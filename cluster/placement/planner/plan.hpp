// plan: what the planner wants done, and what it is waiting for, each with its reason. Independent
// of how it decides and of how the reasons are worded.
#pragma once

#include <cstdint>
#include <vector>

#include "cluster/placement/directory/commands.hpp"

namespace troupe::placement {

enum class wait_reason : std::uint8_t {
  placement_disabled,
  placement_paused,
  too_few_reports,  ///< the planner is new or partitioned, or this node has not reported
  half_down,
  node_down,  ///< balancing waits for this node, and repair until it is lost
  no_leader,
  no_quorum,  ///< without this node, the group would have no majority that is up to date
  move_in_progress,
  move_limit,  ///< of this node
  cooldown,
  // The next five: no node can take the replica. If several apply, the last one is given.
  no_spare_node,
  no_node_in_zones,  ///< that the layout of the kind allows
  unsupported_version,
  no_disk_space,
  target_retiring,
  being_restored,
};

struct wait {
  wait_reason reason = wait_reason::placement_disabled;
  group_id group;  ///< none: it concerns all groups
  node_id node;    ///< none: it concerns no particular node
  friend bool operator==(const wait&, const wait&) = default;
};

enum class cancel_reason : std::uint8_t { target_lost, target_full, quorum_lost };

struct cancellation {
  cancel_move cancel;
  cancel_reason reason = cancel_reason::target_lost;
};

enum class transfer_reason : std::uint8_t { node_draining, leader_count };

/// Sent to `from`, which ignores it unless it still leads. The directory does not record it.
struct leader_transfer {
  group_id group;
  node_id from;
  node_id to;
  transfer_reason reason = transfer_reason::leader_count;
};

/// The commands are proposed in this order, with the term in which the plan was made.
struct plan {
  std::vector<set_down> health;
  std::vector<cancellation> cancellations;
  std::vector<move_group> moves;
  std::vector<leader_transfer> transfers;
  std::vector<wait> waits;
  std::uint64_t targets_examined = 0;  ///< pairs of a group and a node: a measure of the work

  [[nodiscard]] bool changes_nothing() const {
    return health.empty() && cancellations.empty() && moves.empty() && transfers.empty();
  }
};

}  // namespace troupe::placement
