// level_check: the error for a request that needs the directory before the cluster supports
// it. Independent of the request.
#pragma once

#include <algorithm>
#include <string>

#include "codec/feature.hpp"
#include "groups/tables/node_parts.hpp"

namespace troupe::groups {

/// The level that the groups have or are about to reach. After `troupectl finish-upgrade`,
/// `level_max` and the levels that the links were opened with are lower.
inline codec::group_level reachable_level(const node_facts& facts) {
  return std::max(facts.nodes->agreed(), facts.nodes->common_level(facts.level_max));
}

/// no_leader: the level rises as soon as all nodes are connected. refused: it needs an operator.
inline error check_placement_level(const node_facts& facts, const std::string& what) {
  const bool knows_all = std::ranges::all_of(facts.nodes->addresses(), [&facts](const auto& node) {
    return node.first == facts.self || facts.nodes->is_connected(node.first);
  });
  constexpr auto needed = codec::feature::placement;
  if (supports(reachable_level(facts), needed) ||
      (!knows_all && supports(facts.level_max, needed))) {
    return {error_code::no_leader, "waits for all nodes to agree on feature level 2", {}};
  }
  return {error_code::refused,
          what + " needs feature level 2. Upgrade every node, then run troupectl finish-upgrade",
          {}};
}

}  // namespace troupe::groups
