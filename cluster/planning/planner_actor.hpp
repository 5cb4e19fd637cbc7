// planner_actor: while this node leads the directory, creates the apps that the nodes declare,
// activates their versions and, once placement is enabled, carries out placement::make_plan().
// Keeps nothing that a new leader needs. Independent of what a good plan is.
//
//   accepts  woken             from its timer, the directory, and requests that have completed
//   sends    proposals         to the directory, with the term in which they were planned
//            forward_request   to every node for its report, once per round; to leaders to transfer
//            transfer_request  to the groups that this node leads
//   blocks   yes, while it plans
//   bound    one round of reports and one plan's proposals at a time; one woken for any number of
//            events
#pragma once

#include <string>

#include "groups/tables/node_parts.hpp"

namespace troupe::groups {

/// `node.cluster` must not be null.
actors::woken_actor spawn_planner(caf::actor_system& system, node_parts node,
                                  std::string data_directory);

}  // namespace troupe::groups
