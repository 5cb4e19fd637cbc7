#include "apps/ctl/local/replica_check.hpp"

#include <map>
#include <optional>
#include <thread>

#include "apps/ctl/local/faults.hpp"
#include "codec/bounded_json.hpp"

namespace troupe::apps::local {
namespace {

/// Empty if the replicas are equal, and nothing if `holder` has no replica.
std::optional<std::string> compare_at(const session& s, const node_status& holder,
                                      const std::string& group) {
  constexpr std::chrono::hours reading_time_max{1};
  const http_request request{"POST", "/admin/v1/groups/" + group + "/compare", {}, {}};
  std::string obstacle;
  for (const auto deadline = recovery_deadline(s); cluster_client::clock::now() < deadline;) {
    const auto answer = s.client.ask(holder.endpoint, request, reading_time_max);
    if (answer && answer->status == 200) {
      const auto found = read_json<nlohmann::json>(answer->body).value;
      if (found.at("equal") == true) return "";
      if (!found.at("differing").empty()) {
        return group + ": " + holder.name() + " and node " + found.at("differing").at(0).dump() +
               " have different data at entry " + found.at("index").dump();
      }
      obstacle = "one of them is behind or out of service";
    } else {
      const auto failed = answer ? failure_of(request, *answer) : answer.error();
      if (failed.code == "unknown_group") return std::nullopt;
      obstacle = failed.message;
      if (failed.exit_code == exit_refused) break;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(500));
  }
  return group + ": the replicas were not compared: " + obstacle;
}

/// Placement may have moved the group since `holder` listed it. Nothing if it has been removed.
std::optional<std::string> compare_group(const session& s, const cluster_status& nodes,
                                         const node_status& holder, const std::string& group) {
  auto problem = compare_at(s, holder, group);
  for (const auto& other : nodes) {
    if (!problem) problem = compare_at(s, other, group);
  }
  return problem;
}

}  // namespace

replica_check check_replicas(const session& s, const cluster_status& nodes) {
  replica_check check;
  std::map<std::string, const node_status*> holders;
  for (const auto& node : nodes) {
    const auto listed = ask_for_json(s, node.endpoint, "/admin/v1/groups");
    if (!listed.contains("groups")) return {0, {node.name() + " does not list its replicas"}};
    for (const auto& group : listed.at("groups")) {
      for (const auto& member : group.at("members")) {
        if (member.at("id") == node.id) holders[group.at("name")] = &node;
      }
    }
  }
  for (const auto& [group, holder] : holders) {
    auto problem = compare_group(s, nodes, *holder, group);
    if (!problem) continue;
    if (problem->empty()) {
      ++check.equal_groups;
    } else {
      check.problems.push_back(std::move(*problem));
    }
  }
  return check;
}

}  // namespace troupe::apps::local
