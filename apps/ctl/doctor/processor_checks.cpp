// What groups report about their processors and replicas: one finding per group and problem.
#include <algorithm>
#include <map>
#include <tuple>

#include "apps/ctl/doctor/cluster_picture.hpp"

namespace troupe::apps::doctor {
namespace {

/// The same problem of one group, on all nodes that report it.
struct shared_problem {
  std::string group;
  std::string kind;
  std::string message;
  std::uint64_t index = 0;
  std::uint64_t term = 0;
  node_set nodes{};
};

/// The examined nodes whose programs have, or do not have, a processor for the group.
node_set nodes_with(const cluster_picture& cluster, const std::string& group, bool has_processor) {
  node_set found;
  for (const auto* node : cluster.nodes()) {
    const auto* replica = replica_of(*node, group);
    // A replica without a processor supports no version, and only stores the log.
    const bool has_one = replica != nullptr && (!replica->contains("version") ||
                                                replica->at("version").at("highest") != 0);
    if (has_one == has_processor) found.insert(node->id);
  }
  return found;
}

/// The members that were not examined: what they hold is unknown.
node_set unexamined_members(const cluster_picture& cluster) {
  node_set ids;
  for (const auto& [id, report] : cluster.members()) {
    if (cluster.find(id) == nullptr) ids.insert(id);
  }
  return ids;
}

std::string start_first(const node_set& ids) {
  return "start " + node_names(ids) + " and list all nodes in --endpoints";
}

/// Skipping an entry that some replica has applied may undo an acknowledged write.
std::string remedy_for_suspended(const shared_problem& p, const cluster_picture& cluster) {
  const auto fix = "restart " + node_names(p.nodes) + " with a fixed program";
  for (const auto* node : cluster.nodes()) {
    const auto* replica = replica_of(*node, p.group);
    if (replica == nullptr || p.nodes.contains(node->id)) continue;
    if (replica->value("applied", std::uint64_t{0}) >= p.index) {
      return fix + "; " + node_name(node->id) +
             " has applied the entry, so skipping it may undo an acknowledged write";
    }
  }
  if (const auto unknown = unexamined_members(cluster); !unknown.empty()) {
    return fix + "; before skipping the entry, " + start_first(unknown);
  }
  return fix + "; or, at level 2, drop that command on every replica: troupectl group skip " +
         p.group + " --index " + std::to_string(p.index) + " --term " + std::to_string(p.term);
}

std::string remedy_for_conflict(const shared_problem& p, const cluster_picture& cluster) {
  const auto id = *p.nodes.begin();
  if (p.nodes.size() > 1 || !cluster.is_complete_without(id)) {
    return "keep every data directory: each side may have writes that the other is missing. "
           "Compare "
           "the nodes' logs, then see docs/how-to/recover.md";
  }
  return "the other nodes keep working, but " + node_name(id) +
         " may have writes that they are missing: " + restart_empty +
         ", then: troupectl member replace " + std::to_string(id);
}

std::string remedy_for_no_majority(const shared_problem& p, const cluster_picture& cluster) {
  if (const auto unknown = unexamined_members(cluster); !unknown.empty()) {
    return start_first(unknown) + ": another replica may make a majority";
  }
  std::string remedy =
      "fix the processor, and copy each node's data directory: the other replicas are "
      "overwritten by the one that you keep";
  const char* before = ": ";
  for (const auto id : p.nodes) {
    remedy.append(before).append("troupectl group keep ").append(p.group);
    remedy.append(" --node ").append(std::to_string(id));
    before = "; or: ";
  }
  return remedy;
}

std::string remedy_for_unregistered(const shared_problem& p, const cluster_picture& cluster) {
  if (const auto running = nodes_with(cluster, p.group, true); !running.empty()) {
    return "run the same program on all nodes; the processor is still on " + node_names(running);
  }
  if (const auto unknown = unexamined_members(cluster); !unknown.empty()) {
    return start_first(unknown) + ": another node may have the processor";
  }
  return "add the processor again; or, if it was removed on purpose, save the data: troupectl "
         "backup " +
         p.group + ".backup; then: troupectl group remove " + p.group;
}

/// The shards of an app are removed together.
void check_unregistered_apps(const std::map<std::string, node_set>& apps,
                             const cluster_picture& cluster, findings& out) {
  for (const auto& [app, nodes] : apps) {
    const bool is_running = std::ranges::any_of(cluster.nodes(), [&name = app](const auto* node) {
      return std::any_of(node->apps.begin(), node->apps.end(),
                         [&name](const auto& each) { return each.at("name") == name; });
    });
    out.push_back({"unregistered",
                   "app " + app + " on " + node_names(nodes) + ": the program does not add it",
                   is_running ? "run the same program on all nodes"
                              : "add the app again; or, if it was removed on purpose, delete its "
                                "data: troupectl app remove " +
                                    app});
  }
}

std::string remedy_for(const shared_problem& p, const cluster_picture& cluster) {
  const auto nodes = node_names(p.nodes);
  if (p.kind == "not_founded") {
    const auto missing = nodes_with(cluster, p.group, false);
    if (missing.empty()) return "start every node, with the program that has this processor";
    return "run the program that has this processor on " + node_names(missing);
  }
  if (p.kind == "conflict") return remedy_for_conflict(p, cluster);
  if (p.kind == "diverged") {
    if (p.nodes == nodes_with(cluster, p.group, true)) return remedy_for_no_majority(p, cluster);
    return "the replica is rebuilt from the majority automatically; if this recurs, make the "
           "processor deterministic";
  }
  if (p.kind == "no_majority") return remedy_for_no_majority(p, cluster);
  if (p.kind == "replies_differ") return "make the processor's responses deterministic";
  if (p.kind == "suspended") return remedy_for_suspended(p, cluster);
  if (p.kind == "stuck") {
    return "find out why the processor blocks, then restart " + nodes +
           ": systemctl restart troupe";
  }
  if (p.kind == "unsupported_version") {
    return "run a program that supports the group's active version on " + nodes;
  }
  if (p.kind == "unregistered") return remedy_for_unregistered(p, cluster);
  return "read the log of " + nodes + ": journalctl -u troupe";
}

void check_problems(const cluster_picture& cluster, findings& out) {
  std::map<std::tuple<std::string, std::string, std::uint64_t>, shared_problem> merged;
  std::map<std::string, node_set> unregistered_apps;
  const auto note = [&](const examined_node& node, const nlohmann::json& group) {
    for (const auto& problem : problems_of(group)) {
      const shared_problem p{group.at("name"), problem.at("kind"), problem.at("message"),
                             problem.value("index", std::uint64_t{0}),
                             problem.value("term", std::uint64_t{0})};
      if (const auto shard = cluster.shards().find(p.group);
          p.kind == "unregistered" && shard != cluster.shards().end()) {
        unregistered_apps[shard->second].insert(node.id);
        continue;
      }
      // Each suspended entry needs a command of its own.
      const auto entry = p.kind == "suspended" ? p.index : 0;
      merged.try_emplace({p.group, p.kind, entry}, p).first->second.nodes.insert(node.id);
    }
  };
  for (const auto* node : cluster.nodes()) {
    for (const auto& group : node->groups) note(*node, group);
    for (const auto& group : node->unregistered) note(*node, group);
  }
  check_unregistered_apps(unregistered_apps, cluster, out);
  for (const auto& [key, p] : merged) {
    // The rest of a node's message is advice, given without knowing the other nodes' state.
    const auto condition =
        p.message.substr(0, std::min(p.message.find(". "), p.message.find("; ")));
    out.push_back({p.kind, "group " + p.group + " on " + node_names(p.nodes) + ": " + condition,
                   remedy_for(p, cluster)});
  }
}

/// A node that has neither the processor nor data of a group reports nothing about it.
void check_missing_processors(const cluster_picture& cluster, findings& out) {
  for (const auto* node : cluster.nodes()) {
    if (node->groups.empty() || !cluster.members().contains(node->id)) continue;
    auto missing = cluster.led_groups();
    for (const auto& group : node->groups) missing.erase(group.at("name").get<std::string>());
    for (const auto& group : node->unregistered) missing.erase(group.at("name").get<std::string>());
    if (missing.empty()) continue;
    out.push_back({"version",
                   node_name(node->id) + " has no processor for " +
                       first_few({missing.begin(), missing.end()}),
                   "run the same program on all nodes"});
  }
}

/// An unfinished upgrade keeps a group at its old version, unless that is pinned on purpose.
void check_processor_versions(const cluster_picture& cluster, findings& out) {
  std::map<std::string, std::map<std::uint32_t, node_set>> by_highest;
  for (const auto* node : cluster.nodes()) {
    for (const auto& group : node->groups) {
      if (!group.contains("version") || !problems_of(group).empty()) continue;
      if (cluster.shards().contains(group.at("name"))) continue;  // see check_placement()
      const auto& version = group.at("version");
      if (!group.value("available", true) || version.at("pinned") != 0) continue;
      by_highest[group.at("name")][version.at("highest")].insert(node->id);
    }
  }
  for (const auto& [group, versions] : by_highest) {
    if (versions.size() < 2) continue;
    const auto newest = std::to_string(versions.rbegin()->first);
    const auto behind = node_names(versions.begin()->second);
    auto fault = "group " + group;
    fault.append(": version ").append(newest).append(" is not supported by ").append(behind);
    out.push_back({"version", fault, "finish the upgrade on " + behind + ", or roll it back"});
  }
}

}  // namespace

void check_processors(const cluster_picture& cluster, findings& out) {
  check_problems(cluster, out);
  check_missing_processors(cluster, out);
  check_processor_versions(cluster, out);
}

}  // namespace troupe::apps::doctor
