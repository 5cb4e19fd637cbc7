// standby: on a node with a lowered election priority, hands over the groups that it leads only
// because it has won an election, or because their leader has stopped. A group that a running node
// has transferred to it stays, because an operator may want that. Once placement is enabled, the
// planner does this instead. Independent of why the priority is lowered.
//
//   sends    `#report`          to all nodes, every 5 election timeouts while it has such groups
//            transfer_request   to group actors, at most 50 in each tenth of an election timeout
//   blocks   no
#pragma once

#include <memory>

#include "actors/loop_actor.hpp"
#include "cluster/cluster_parts.hpp"
#include "cluster/placement/planner/reports.hpp"
#include "groups/tables/neighbours.hpp"

namespace troupe::groups {

/// The voter that can lead the group now and has the highest election priority, if that is above
/// its leader's; otherwise none. Voters with the same priority share the groups.
raft::node_id better_leader_of(raft::group_id group, const placement::cluster_reports& reports);

/// Does nothing on a node with the highest priority.
void start_standby(actors::loop_actor& loop, caf::actor_system& system, const cluster_parts& node,
                   std::shared_ptr<const neighbours> others);

}  // namespace troupe::groups
