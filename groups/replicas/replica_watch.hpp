// replica_watch: exchanges reports about the replicas' processors with the other nodes, and records
// in each replica's apply_monitor what follows from them (assessment.hpp). It looks only at groups
// that have changed or have a fault. Independent of Raft: the members act on what it records.
//
//   accepts  woken            from itself, every watch_interval
//   sends    forward_request  to each peer link, one at a time
//            flush            to members that have something to do
//   blocks   no; a replica that is found to differ appends one line to the fault log
//   bound    256 groups per turn; 1,024 reports per response
#pragma once

#include <memory>

#include "groups/tables/neighbours.hpp"
#include "groups/tables/node_parts.hpp"

namespace troupe::groups {

class report_table;

/// Responds to the other nodes' watches.
std::shared_ptr<report_table> serve_replica_watch(neighbours& others, std::uint64_t run);

actors::woken_actor spawn_replica_watch(caf::actor_system& system, node_parts node,
                                        std::shared_ptr<report_table> reports);

}  // namespace troupe::groups
