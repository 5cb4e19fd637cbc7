// forwarder: the only actor of a node that pauses and repeats requests. It takes those that the
// local replica has declined, and those to groups that this node does not serve. It finds the
// leader and asks its node, through a third node if the link is down, and waits a little where
// there is none. Repeats only what was not applied. route_rules.hpp decides each step. Independent
// of what requests mean.
//
//   accepts  route            a routed_request; also from itself, after reading the directory
//            leader_changed   from local members, also when one begins to serve; ends the pauses
//                             of the group's requests
//            hop_ended        from peer links, unless the expected node has completed the request
//            woken            from the ticker
//   sends    forward_request to peer links; offers requests to the local replica after a pause
//   blocks   no
//   bound    every request has a deadline, and holds a place (routed_request.hpp);
//            groups share the requests that any one node may have (request_places.hpp);
//            each change of a leader is remembered for an election timeout
//   gives up a write that a former leader was asked for, with an unknown outcome: at once when its
//            node is silent, else after an election timeout, as it may still answer;
//            a wait that finds no leader (leader_search in route_rules.hpp)
#pragma once

#include <memory>

#include "actors/links/peer_links.hpp"
#include "groups/messages.hpp"
#include "groups/tables/local_groups.hpp"
#include "groups/tables/node_parts.hpp"

namespace troupe::groups {

struct forwarder_options {
  std::shared_ptr<const node_facts> facts;
  std::shared_ptr<local_groups> groups;
  std::shared_ptr<actors::peer_links> links;
  actors::ticker_actor ticker;
  std::shared_ptr<group_placement> placement{};  ///< null on a node without shards
};

forwarder_actor spawn_forwarder(caf::actor_system& system, forwarder_options options);

}  // namespace troupe::groups
