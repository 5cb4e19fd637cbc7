// group_problems: reads the problems of a group from its JSON, and those of all groups from every
// endpoint. Independent of how problems are shown.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "apps/ctl/commands.hpp"
#include "cluster/health/finding.hpp"

namespace troupe::apps {

struct group_listing {
  std::string endpoint;
  nlohmann::json body;  ///< of GET /admin/v1/groups
};

struct shown_problem {
  std::string kind;  ///< see groups/group_problem.hpp
  std::string message;
  std::string group{};
  std::vector<std::string> nodes{};  ///< that report this same problem

  /// It needs attention, but no data is at risk and no group that has served is out of service.
  [[nodiscard]] bool is_warning() const {
    const auto* known = health::find_kind(kind);
    return known != nullptr && known->level == health::severity::warning;
  }
};

/// Of one replica; without `group` and `nodes`.
std::vector<shown_problem> problems_in(const nlohmann::json& group);
bool has_problem(const nlohmann::json& group, std::string_view kind);

/// GET /admin/v1/groups. A node that waits to be added knows neither the shards nor whether
/// placement is enabled, so it is passed over if another endpoint is a member.
raft::expected<nlohmann::json, failure> groups_of_a_member(session& s);
/// Of the endpoints that respond.
std::vector<group_listing> list_groups_at(const session& s,
                                          const std::vector<std::string>& endpoints);
/// Of registered and unregistered groups, sorted by group and kind.
std::vector<shown_problem> problems_across(const std::vector<group_listing>& listings);
/// Fails if an endpoint stores a group that no node runs, unless its name or that of its app or
/// kind is `ignored`. Nothing copies such a group, so it would be lost with the nodes that have it.
outcome check_no_unregistered(const session& s, const std::vector<std::string>& ignored);
/// The option that fills `ignored`. It does not read TROUPE_IGNORE, which may always be set.
void add_ignore_option(CLI::App& app, std::vector<std::string>& ignored);
/// "suspended: group orders on nodes 1, 2: MESSAGE"
std::string problem_line(const shown_problem& problem);

}  // namespace troupe::apps
