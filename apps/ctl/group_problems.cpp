#include "apps/ctl/group_problems.hpp"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

namespace troupe::apps {

std::vector<shown_problem> problems_in(const nlohmann::json& group) {
  std::vector<shown_problem> all;
  if (!group.contains("problems")) return all;
  for (const auto& problem : group.at("problems")) {
    all.push_back({cell(problem.at("kind")), cell(problem.at("message"))});
  }
  return all;
}

bool has_problem(const nlohmann::json& group, std::string_view kind) {
  const auto all = problems_in(group);
  return std::any_of(all.begin(), all.end(), [kind](const auto& p) { return p.kind == kind; });
}

raft::expected<nlohmann::json, failure> groups_of_a_member(session& s) {
  const auto has_joined = [](const nlohmann::json& listing) {
    const auto& groups = listing.at("groups");
    return std::any_of(groups.begin(), groups.end(),
                       [](const auto& group) { return group.value("last", 1ULL) > 0; });
  };
  auto first = send_for_json(s, {"GET", "/admin/v1/groups", {}, {}});
  if (!first || has_joined(*first) || s.client.endpoints().size() == 1) return first;
  for (const auto& other : list_groups_at(s, s.client.endpoints())) {
    if (has_joined(other.body)) return other.body;
  }
  return first;
}

std::vector<group_listing> list_groups_at(const session& s,
                                          const std::vector<std::string>& endpoints) {
  std::vector<group_listing> listings;
  for (const auto& endpoint : endpoints) {
    auto body = ask_for_json(s, endpoint, "/admin/v1/groups");
    if (body.contains("groups")) listings.push_back({endpoint, std::move(body)});
  }
  return listings;
}

std::vector<shown_problem> problems_across(const std::vector<group_listing>& listings) {
  std::map<std::tuple<std::string, std::string, std::string>, std::vector<std::string>> nodes;
  for (const auto& listing : listings) {
    const auto node = cell(listing.body.value("node", nlohmann::json()));
    for (const auto* list : {"groups", "unregistered"}) {
      for (const auto& group : listing.body.value(list, nlohmann::json::array())) {
        for (const auto& problem : problems_in(group)) {
          nodes[{cell(group.at("name")), problem.kind, problem.message}].push_back(node);
        }
      }
    }
  }
  std::vector<shown_problem> all;
  for (auto& [what, where] : nodes) {
    const auto& [group, kind, message] = what;
    all.push_back({kind, message, group, std::move(where)});
  }
  return all;
}

std::string problem_line(const shown_problem& problem) {
  std::string nodes;
  for (const auto& node : problem.nodes) nodes.append(nodes.empty() ? "" : ", ").append(node);
  return problem.kind + ": group " + problem.group +
         (problem.nodes.size() == 1 ? " on node " : " on nodes ") + nodes + ": " + problem.message;
}

}  // namespace troupe::apps
