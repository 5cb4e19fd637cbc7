// placed_groups: all groups of a cluster in which no node holds them all. Independent of how they
// are shown.
#pragma once

#include <nlohmann/json.hpp>
#include <vector>

#include "apps/ctl/group_problems.hpp"

namespace troupe::apps {

/// GET /admin/v1/placement, from an endpoint whose directory is current if there is one. Null if no
/// endpoint has a directory.
nlohmann::json read_placement(const session& s);

/// One node's `groups`, with every shard as its best-informed replica among `listings` shows it. A
/// shard that none of them holds has the role "elsewhere", and null for what only a replica knows.
nlohmann::json with_other_shards(const nlohmann::json& groups,
                                 const std::vector<group_listing>& listings,
                                 const nlohmann::json& placement);

}  // namespace troupe::apps
