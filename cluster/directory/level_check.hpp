// level_check: the error for a request that needs a feature before the cluster supports it.
// Independent of the request.
#pragma once

#include <algorithm>
#include <string>

#include "cluster/placement/directory/records.hpp"
#include "codec/feature.hpp"
#include "groups/tables/node_parts.hpp"

namespace troupe::groups {

/// The level that the groups have or are about to reach. After `troupectl finish-upgrade`,
/// `level_max` and the levels that the links were opened with are lower.
inline codec::group_level reachable_level(const node_facts& facts) {
  return std::max(facts.nodes->agreed(), facts.nodes->common_level(facts.level_max));
}

/// Whether this node's replica of the directory has applied the level of a feature.
inline bool directory_supports(const local_groups& groups, codec::feature wanted) {
  const auto replica = groups.find(codec::directory_group);
  return replica && supports(replica->level(), wanted);
}

/// For a feature that is not in use yet. no_leader: the level rises as soon as all nodes are
/// connected. refused: it needs an operator. `what` is the subject of that message.
inline error check_level(const node_facts& facts, codec::feature needed, const std::string& what) {
  const bool knows_all = std::ranges::all_of(facts.nodes->addresses(), [&facts](const auto& node) {
    return node.first == facts.self || facts.nodes->is_connected(node.first);
  });
  const auto level = "feature level " + std::to_string(static_cast<int>(needed));
  if (supports(reachable_level(facts), needed) ||
      (!knows_all && supports(facts.level_max, needed))) {
    return {error_code::no_leader, "waits for all nodes to agree on " + level, {}};
  }
  return {error_code::refused,
          what + " needs " + level + ". Upgrade every node, then run troupectl finish-upgrade",
          {}};
}

inline std::size_t groups_limit_at(codec::group_level of_directory) {
  return supports(of_directory, codec::feature::many_groups) ? placement::many_groups_max
                                                             : placement::groups_max;
}

inline std::size_t groups_limit(const local_groups& groups) {
  const auto entry = groups.find(placement::directory_group);
  return groups_limit_at(entry ? entry->level() : codec::group_level::level_0);
}

inline error check_placement_level(const node_facts& facts, const std::string& what) {
  return check_level(facts, codec::feature::placement, what);
}

}  // namespace troupe::groups
