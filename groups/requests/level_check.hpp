// level_check: the error for a request that needs feature level 2 before the cluster has reached
// it. Independent of the request.
#pragma once

#include <algorithm>
#include <string>

#include "groups/tables/node_parts.hpp"

namespace troupe::groups {

/// no_leader: the level rises as soon as all nodes are connected. refused: it needs an operator.
inline error below_level_2(const node_facts& facts, const std::string& feature) {
  const bool knows_all = std::ranges::all_of(facts.nodes->addresses(), [&facts](const auto& node) {
    return node.first == facts.self || facts.nodes->is_connected(node.first);
  });
  const auto possible = knows_all ? facts.nodes->common_level(facts.level_max) : facts.level_max;
  if (possible >= codec::group_level::third) {
    return {error_code::no_leader, "waits for all nodes to agree on feature level 2", {}};
  }
  return {error_code::refused,
          feature + " needs feature level 2. Upgrade every node, and start it without --level-max",
          {}};
}

}  // namespace troupe::groups
