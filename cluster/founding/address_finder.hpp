// address_finder: asks connected nodes for the addresses of unreachable ones. A node that moves
// informs the others by dialing them, but two that move at the same time would dial each other's
// old address forever.
//
//   accepts  woken            from itself, a second later
//   sends    forward_request  to one peer link, in turn, while a node is unreachable
//   blocks   no
//   bound    one request per second
#pragma once

#include "groups/tables/neighbours.hpp"

namespace troupe::groups {

/// The part that responds with the records of the nodes that it is connected to.
inline constexpr std::string_view addresses_question = "#addresses";

actors::woken_actor spawn_address_finder(caf::actor_system& system, const node_parts& node);

/// Starts responding to other nodes' address requests.
void serve_addresses(neighbours& others, const node_parts& node);

}  // namespace troupe::groups
