// What the directory and the planner report: one finding per kind of fault, however many groups
// have it.
#include <algorithm>
#include <map>

#include "apps/ctl/doctor/cluster_picture.hpp"
#include "apps/ctl/placement/reasons.hpp"

namespace troupe::apps::doctor {
namespace {

/// At the default rate limit, a move copies over 100 GiB in this time.
constexpr std::uint64_t move_age_ms_max = 1'800'000;

template <class Predicate>
std::vector<std::string> placed_groups_where(const nlohmann::json& placement, Predicate holds) {
  std::vector<std::string> names;
  for (const auto& group : placement.at("groups")) {
    if (holds(group)) names.push_back(group.at("name"));
  }
  return names;
}

template <class Predicate>
node_set placed_nodes_where(const nlohmann::json& placement, Predicate holds) {
  node_set ids;
  for (const auto& node : placement.at("nodes")) {
    if (holds(node)) ids.insert(node.at("id").get<std::uint64_t>());
  }
  return ids;
}

/// A move is about to correct the fault, or is reported as stuck.
std::vector<std::string> resting_groups_with(const nlohmann::json& placement, const char* fault) {
  return placed_groups_where(placement, [fault](const nlohmann::json& group) {
    const auto& faults = group.at("faults");
    return group.at("move").is_null() && std::count(faults.begin(), faults.end(), fault) > 0;
  });
}

void check_directory_quorum(const cluster_picture& cluster, findings& out) {
  // Without any leader, the nodes are not ready, and that finding has the remedy.
  if (cluster.led_groups().empty() && !cluster.is_placed()) return;
  out.push_back({"directory",
                 "the directory has no quorum, so no group can be created, moved or repaired",
                 "start its voters, which \"troupectl placement show\" lists as those of "
                 "cluster:directory; only if their data is permanently lost: troupectl rescue"});
}

void check_redundancy(const nlohmann::json& placement, findings& out) {
  const auto down = placed_nodes_where(placement, [](const auto& node) {
    return node.at("state") == "down" || node.at("state") == "lost";
  });
  std::set<nlohmann::json> running_apps;  // the others are reported as unregistered
  for (const auto& app : placement.at("apps")) {
    if (!app.at("nodes").empty()) running_apps.insert(app.at("name"));
  }
  const auto leaderless = placed_groups_where(placement, [&](const nlohmann::json& group) {
    return running_apps.contains(group.at("app")) && group.at("leader").is_null();
  });
  if (!leaderless.empty()) {
    out.push_back({"no leader", "shards without a leader: " + first_few(leaderless),
                   down.empty() ? "check that their voters reach each other and run the app: "
                                  "troupectl placement show"
                                : "start " + node_names(down) +
                                      "; only if that data is permanently lost: troupectl rescue"});
  }
  if (const auto groups = resting_groups_with(placement, "missing_replica"); !groups.empty()) {
    const auto start = down.empty() ? "" : "start " + node_names(down) + "; or, ";
    out.push_back({"replica", "groups with a missing replica: " + first_few(groups),
                   start + "to see what the repair waits for: troupectl placement plan"});
  }
  const auto stuck = placed_groups_where(placement, [&down](const nlohmann::json& group) {
    const auto& move = group.at("move");
    return !move.is_null() &&
           (move.at("age_ms") > move_age_ms_max ||
            std::ranges::any_of(down, [&move](auto id) { return has_id(move.at("to"), id); }));
  });
  if (!stuck.empty()) {
    out.push_back(
        {"move", "moves that are over 30 minutes old or whose target is down: " + first_few(stuck),
         "check the target node and its log; or give up the move: troupectl group move " +
             stuck.front() + " --cancel"});
  }
}

void check_zones(const nlohmann::json& placement, findings& out) {
  const auto without = placed_nodes_where(placement, [](const auto& node) {
    return node.at("zone").template get<std::string>().empty() && node.at("state") == "up";
  });
  const auto with = placed_nodes_where(placement, [](const auto& node) {
    return !node.at("zone").template get<std::string>().empty();
  });
  if (!without.empty() && !with.empty()) {
    out.push_back({"zone",
                   "no zone is set on " + node_names(without) + ", but on " + node_names(with),
                   "restart " + node_names(without) + " with --zone"});
  }
  if (const auto groups = resting_groups_with(placement, "zone_majority"); !groups.empty()) {
    out.push_back({"zone", "one zone holds a majority of the voters of " + first_few(groups),
                   "the planner spreads them when it can; to see what it waits for: troupectl "
                   "placement plan"});
  }
}

/// The waits that only an operator can end.
void check_planner(const examination& seen, findings& out) {
  if (seen.placement.at("mode") == "paused") {
    out.push_back({"placement", "placement is paused, so lost replicas are not replaced",
                   "troupectl placement resume"});
  }
  if (!seen.plan.contains("waits")) return;
  auto lasting = nlohmann::json::array();
  for (const auto& wait : seen.plan.at("waits")) {
    const auto& reason = wait.at("reason");
    if (reason == "no_spare_node" || reason == "unsupported_version" || reason == "no_disk_space") {
      lasting.push_back(wait);
    }
  }
  for (const auto& line : wait_lines(lasting)) {
    const auto advice = line.rfind("; ");
    out.push_back(
        {"placement", "cannot place " + line.substr(0, advice),
         advice == std::string::npos ? "troupectl placement plan" : line.substr(advice + 2)});
  }
}

/// Includes nodes that are down or hold no shard: they block a version too.
void check_app_versions(const nlohmann::json& placement, const cluster_picture& cluster,
                        findings& out) {
  std::set<std::string> explained;  // pinned on purpose, or reported as a problem
  for (const auto* node : cluster.nodes()) {
    for (const auto& group : node->groups) {
      if (!group.contains("app")) continue;
      if (group.at("version").at("pinned") != 0 || !problems_of(group).empty()) {
        explained.insert(group.at("app").get<std::string>());
      }
    }
  }
  for (const auto& app : placement.at("apps")) {
    const auto name = app.at("name").get<std::string>();
    if (app.at("blocked_by").empty() || explained.contains(name)) continue;
    const auto behind = node_names(app.at("blocked_by").get<node_set>());
    auto fault = "app " + name;
    fault.append(": version ").append(app.at("highest_version").dump());
    fault.append(" is not supported by ").append(behind);
    out.push_back({"version", fault,
                   "finish the upgrade on " + behind + ", or roll it back; remove a lost node"});
  }
}

void check_unknown_replicas(const cluster_picture& cluster, findings& out) {
  for (const auto* node : cluster.nodes()) {
    std::vector<std::string> names;
    for (const auto& replica : node->unknown) names.push_back(replica.at("name"));
    if (names.empty()) continue;
    out.push_back(
        {"unknown replica",
         node_name(node->id) +
             " keeps replicas that the directory does not place there: " + first_few(names),
         "keep its data directory, which may have the only copy; if the directory lost "
         "entries in a rescue, adopt them: troupectl rescue --adopt"});
  }
}

}  // namespace

void check_placement(const examination& seen, const cluster_picture& cluster, findings& out) {
  if (seen.placement.is_null()) return;
  if (seen.placement.at("current") == false) return check_directory_quorum(cluster, out);
  check_app_versions(seen.placement, cluster, out);
  check_unknown_replicas(cluster, out);
  if (!cluster.is_placed()) return;
  check_redundancy(seen.placement, out);
  check_zones(seen.placement, out);
  check_planner(seen, out);
}

}  // namespace troupe::apps::doctor
