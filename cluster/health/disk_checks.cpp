// Nodes that cannot write, the apps and kinds that cannot serve because of them, and the groups
// that are stopped so that it does not come to that.
#include <algorithm>
#include <functional>
#include <ranges>

#include "cluster/health/checks.hpp"
#include "raft/rescue.hpp"

namespace troupe::health {
namespace {

bool is_full(const node_report& node) {
  return cannot_write(node) && !mentions(node.not_ready, disk_failing_reason);
}

remedy remedy_for_failing_disk(node_id id) {
  return remedy()
      .run("check its disk or volume, and its log; on that machine: ", {"dmesg"})
      .say(
          ". It rejoins by itself once writes complete. Do not stop another node meanwhile; to "
          "replace the disk of " +
          node_name(id) + ", see docs/how-to/nodes.md");
}

/// Deleting data works on a full disk. Each command lists what the cluster has.
remedy remedy_for_full_disk(const cluster_picture& cluster) {
  remedy fix("enlarge its disk or quota, or delete data, which still works");
  const auto& apps = cluster.placement().apps;
  const auto is_of_kind = [](const auto& app) { return app.second.is_kind; };
  if (std::ranges::any_of(apps, is_of_kind)) {
    fix.ctl("; to see the largest groups: ", {"group", "list", "--largest"});
  }
  if (apps.empty() || !std::ranges::all_of(apps, is_of_kind)) {
    fix.ctl("; to see what each app holds: ", {"app", "list"});
  }
  return fix;
}

/// A kind's groups are independent, so removing one frees space and keeps all the others.
remedy remedy_for_full_kind(const cluster_picture& cluster, const std::string& kind,
                            const std::string& largest) {
  remedy fix;
  fix.ctl("enlarge the disks; or see which groups hold the most: ",
          {"group", "list", kind, "--largest"});
  if (!cluster.placement().groups.contains(largest)) return fix;
  return fix.offer("; only if the data of one may be lost, remove that one, as in: ",
                   {action::remove_group, {}, largest});
}

void check_node_disk(const cluster_picture& cluster, const node_report& node, findings& out) {
  if (!cannot_write(node)) return;
  const auto who = node_name(node.id);
  if (!is_full(node)) {
    out.push_back({kind_named("cannot_write"), "the disk of " + who + " does not complete writes",
                   remedy_for_failing_disk(node.id), node.id});
    return;
  }
  const auto& m = node.machine;
  const auto left =
      m.disk_bytes == 0 ? "" : " (" + std::to_string(m.disk_free_bytes >> 20U) + " MiB left)";
  out.push_back({kind_named("cannot_write"),
                 who + " rejects writes: its disk is full or over its quota" + left,
                 remedy_for_full_disk(cluster), node.id});
}

struct stopped_group {
  std::string name;
  std::string app;
  std::uint64_t grown_bytes = 0;
  node_set nodes{};
};

/// The largest growth first.
std::vector<stopped_group> groups_stopped_for_growth(const cluster_picture& cluster) {
  std::map<std::string, stopped_group> by_name;
  for (const auto* node : cluster.nodes()) {
    for (const auto& [name, bytes] : node->stopped_growth) {
      const auto* replica = lookup(node->replicas, name);
      if (replica == nullptr || !replica->peers.is_voter(node->id)) continue;
      auto& known = by_name.try_emplace(name, stopped_group{name, replica->app}).first->second;
      known.grown_bytes = std::max(known.grown_bytes, bytes);
      known.nodes.insert(node->id);
    }
  }
  std::vector<stopped_group> stopped;
  stopped.reserve(by_name.size());
  for (auto& [name, group] : by_name) stopped.push_back(std::move(group));
  std::ranges::stable_sort(stopped, std::greater{}, &stopped_group::grown_bytes);
  return stopped;
}

void check_growth(const cluster_picture& cluster, findings& out) {
  const auto stopped = groups_stopped_for_growth(cluster);
  if (stopped.empty()) return;
  const auto& first = stopped.front();
  finding found{kind_named("group_growth"),
                "group " + first.name + " has grown by " +
                    std::to_string(first.grown_bytes >> 20U) +
                    " MiB and rejects writes, to leave the rest of the disk of " +
                    node_names(first.nodes) + " to the other groups",
                remedy_for_full_disk(cluster),
                *first.nodes.begin(),
                first.name,
                first.app};
  if (stopped.size() > 1) {
    found.evidence += "; also stopped: " + stopped[1].name;
    if (stopped.size() > 2) {
      found.evidence += " and " + std::to_string(stopped.size() - 2) + " more";
    }
    for (const auto& group : stopped | std::views::take(listed_groups_max)) {
      found.groups.push_back(group.name);
    }
  }
  out.push_back(std::move(found));
}

/// One finding per app or kind that has a group without a majority of voters with free space.
void check_apps_space(const cluster_picture& cluster, findings& out) {
  std::vector<node_id> full;
  for (const auto* node : cluster.nodes()) {
    if (is_full(*node)) full.push_back(node->id);
  }
  std::map<std::string, node_set> blocked;
  std::map<std::string, std::pair<std::uint64_t, std::string>> largest;  // of the blocked groups
  for (const auto id : full) {
    for (const auto& [name, replica] : cluster.find(id)->replicas) {
      if (replica.app.empty() || !replica.peers.is_voter(id)) continue;
      if (raft::has_quorum_without(replica.peers, full)) continue;
      blocked[replica.app].insert(id);
      const auto* placed = lookup(cluster.placement().groups, name);
      auto& known = largest[replica.app];
      known = std::max(known, {placed == nullptr ? 0 : placed->bytes, name});
    }
  }
  for (const auto& [app, nodes] : blocked) {
    const auto cause = ", because the disk is full on " + node_names(nodes);
    if (is_kind(cluster, app)) {
      out.push_back({kind_named("no_space"),
                     ("groups of " + app + " reject commands").append(cause),
                     remedy_for_full_kind(cluster, app, largest[app].second),
                     *nodes.begin(),
                     {},
                     app});
      continue;
    }
    out.push_back(
        {kind_named("no_space"),
         ("app " + app + " rejects calls").append(cause),
         remedy()
             .ctl("enlarge the disks, or delete data; to see what each app holds: ",
                  {"app", "list"})
             .offer("; only if all data of this app may be lost: ", {action::remove_app, {}, app}),
         *nodes.begin(),
         {},
         app});
  }
}

}  // namespace

void check_disks(const cluster_picture& cluster, findings& out) {
  for (const auto* node : cluster.nodes()) check_node_disk(cluster, *node, out);
  check_apps_space(cluster, out);
  check_growth(cluster, out);
}

}  // namespace troupe::health
