// replicas: decides from the nodes' group lists which groups a backup holds, and which replica to
// read where no healthy leader knows what is committed. Pure: independent of requests and files.
#pragma once

#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "apps/ctl/group_problems.hpp"

namespace troupe::apps {

struct planned_group {
  bool is_unregistered = false;  ///< no listed node has its processor
  bool is_empty = false;         ///< no listed node has applied anything: it is left out
  /// The endpoint with the newest state, and its name for the group. Empty for a healthy group,
  /// whose leader determines the source.
  std::string endpoint{};
  std::string name_there{};
  std::string warning{};  ///< why acknowledged writes may be missing; empty if none can be
};

/// By name: the real one if any node knows it.
std::map<std::string, planned_group> plan_groups(const std::vector<group_listing>& listings);

/// Whether a replica, as GET /admin/v1/groups/{group} shows it, has a problem that may make its
/// state wrong or keep it behind.
bool is_impaired(const nlohmann::json& replica);

}  // namespace troupe::apps
