// planner_actor: while this node leads the directory, creates the apps that the nodes declare,
// activates their versions, and carries out placement::make_plan(). While every node holds every
// group, it only promotes learners (member_rules.hpp) and moves leaders (leader_rules.hpp). Keeps
// nothing that a new leader needs. Independent of what a good plan is.
//
//   sends    proposals         to the directory, with the term in which they were planned
//            forward_request   to every node for its report, once per round; to leaders to transfer
//            transfer_request  to the groups that this node leads
//   blocks   yes, while it plans
//   bound    one round of reports and one plan's proposals at a time
#pragma once

#include <memory>

#include "actors/loop_actor.hpp"
#include "cluster/cluster_parts.hpp"
#include "groups/tables/neighbours.hpp"

namespace troupe::groups {

/// The planner runs in `loop`, and keeps `node` until that is stopped.
void start_planner(actors::loop_actor& loop, caf::actor_system& system, cluster_parts node,
                   std::shared_ptr<const neighbours> others);

}  // namespace troupe::groups
