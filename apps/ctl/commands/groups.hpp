// groups: prints Raft groups. Sends no requests.
#pragma once

#include <nlohmann/json.hpp>

namespace troupe::apps {

/// One line per group, and one per kind in place of its groups. `groups` comes from
/// GET /admin/v1/groups.
void print_groups(const nlohmann::json& groups);

}  // namespace troupe::apps
