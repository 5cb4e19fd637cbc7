// groups: prints Raft groups. Sends no requests.
#pragma once

#include <nlohmann/json.hpp>

namespace troupe::apps {

/// One line per group; `groups` comes from GET /admin/v1/groups.
void print_groups(const nlohmann::json& groups);

}  // namespace troupe::apps
