// address_finder: asks the nodes that are connected where those are that are not. A node that moves
// tells the others by dialing them; two that move at the same time would dial each other's old
// address for ever. Knows nothing of groups.
//
//   accepts  woken            from itself, a second later
//   sends    forward_request  to one peer link, in turn, while a node is away
//   blocks   no
//   bound    one question a second
#pragma once

#include "groups/requests/neighbours.hpp"

namespace troupe::groups {

/// The part that responds with the records of the nodes that it is connected to.
inline constexpr std::string_view addresses_question = "#addresses";

actors::woken_actor spawn_address_finder(caf::actor_system& system, const node_parts& node);

/// Answers the finders of other nodes from now on.
void serve_addresses(neighbours& others, const node_parts& node);

}  // namespace troupe::groups
