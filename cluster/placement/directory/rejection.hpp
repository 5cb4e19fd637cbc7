// rejection: why the directory did not apply a command. Independent of the rules and of wording.
#pragma once

#include <cstdint>

#include "raft/expected.hpp"
#include "raft/types.hpp"

namespace troupe::placement {

enum class rejection_code : std::uint8_t {
  invalid_argument,  ///< wrong whatever the state, such as an unsorted list or a weight of 0
  unknown_node,
  unknown_app,
  unknown_group,
  name_in_use,
  id_in_use,  ///< by a group or by its tombstone
  too_many_nodes,
  too_many_groups,
  node_in_use,          ///< the group still counts on the node
  still_registered,     ///< the node still has the app or processor
  unsupported_version,  ///< the node cannot run the app at that version
  placement_disabled,
  placement_paused,
  placement_running,
  stale_generation,
  wrong_voter_count,
  no_change,
  target_down,
  target_draining,
  target_retiring,  ///< the node has not confirmed the deletion of its earlier replica
  nothing_to_repair,
  half_down,      ///< no repair while half of the nodes are down
  node_down,      ///< no balancing while any node is down
  not_converged,  ///< no balancing of a group that has not reached its placement
  cooldown,
  move_limit,
  too_many_worker_apps,
  too_many_worker_shards,
  resharding_in_progress,
  stale_resharding,  ///< the command is for another attempt or phase
  target_misplaced,  ///< the layout of the kind allows no replica on the node
};

struct rejection {
  rejection_code code = rejection_code::invalid_argument;
  raft::node_id node;    ///< the node at fault, if any
  raft::group_id group;  ///< the group at fault, if any
};

using outcome = raft::expected<void, rejection>;

inline outcome reject(rejection_code code, raft::node_id node = {}, raft::group_id group = {}) {
  return raft::unexpected{rejection{code, node, group}};
}

}  // namespace troupe::placement
