#include "apps/ctl/group_problems.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "apps/ctl/discovery.hpp"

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

outcome check_no_unregistered(const session& s, const std::vector<std::string>& ignored) {
  auto all = s;
  discover_nodes(all.client);
  std::set<std::string> stored;
  std::set<std::string> running;
  for (const auto& listing : list_groups_at(all, all.client.endpoints())) {
    for (const auto& group : listing.body.value("unregistered", nlohmann::json::array())) {
      stored.insert(cell(group.at("name")));
    }
    for (const auto& group : listing.body.at("groups")) running.insert(cell(group.at("name")));
  }
  std::set<std::string> owners;
  for (const auto& name : stored) {
    if (!running.contains(name)) owners.insert(name.substr(0, name.find(':')));
  }
  for (const auto& name : ignored) owners.erase(name);
  if (owners.empty()) return {};
  std::string names;
  for (const auto& name : owners) names.append(names.empty() ? "" : ",").append(name);
  return raft::unexpected<failure>(
      {exit_refused, "no node runs " + names +
                         ", so its stored data is not copied to new nodes. Run its program again, "
                         "remove it as troupectl doctor describes, or add --ignore " +
                         names + ". Nothing was changed"});
}

void add_ignore_option(CLI::App& app, std::vector<std::string>& ignored) {
  app.add_option("--ignore", ignored, "unregistered apps or groups that may be lost: a,b")
      ->delimiter(',')
      ->allow_extra_args(false);
}

std::string problem_line(const shown_problem& problem) {
  std::string nodes;
  for (const auto& node : problem.nodes) nodes.append(nodes.empty() ? "" : ", ").append(node);
  return problem.kind + ": group " + problem.group +
         (problem.nodes.size() == 1 ? " on node " : " on nodes ") + nodes + ": " + problem.message;
}

}  // namespace troupe::apps
