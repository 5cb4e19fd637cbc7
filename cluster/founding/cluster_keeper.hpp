// cluster_keeper: runs this node's founder and process_choice. It exchanges reports with the peers
// (part `#peers`), stores the founding state, and publishes the results in the peer table.
//
//   accepts  peer_question   a peer's report; the response is this node's
//            peer_response, anchor_status   responses to its own requests
//            held_replica    from a member that has entries
//            forget_founding the group was removed
//            groups_added    from the registry
//            flush, woken    after a change in the peer table, and from its own timer
//   sends    forward_request to peer links; status_request and found_groups to the anchor; due to
//            members
//   blocks   yes: detached
//   bound    one request in flight to each peer and to the anchor, and one from each peer; changes
//            that arrive while it writes are written together
//   fails    while a write fails, no group is founded; a new keeper continues from the file
#pragma once

#include <string>

#include "cluster/cluster_parts.hpp"
#include "groups/messages.hpp"
#include "groups/tables/neighbours.hpp"

namespace troupe::groups {

cluster_keeper_actor spawn_cluster_keeper(caf::actor_system& system, cluster_parts node,
                                          std::string path);

/// Must be called before the node listens: peers ask for its report as soon as they connect.
void serve_peer_reports(neighbours& others, const node_parts& node);

}  // namespace troupe::groups
