// peer_names: resolves a node ID or address that an operator entered. Independent of its use.
#pragma once

#include <string>

#include "groups/tables/local_groups.hpp"
#include "groups/tables/node_parts.hpp"

namespace troupe::groups {

/// The node that `text` names: an id in decimal, or the peer address (host:port) of a member.
resolved_peer resolve(const node_facts& facts, const local_groups& groups, const std::string& group,
                      const std::string& text);

}  // namespace troupe::groups
