// Nodes that cannot write, and the apps that cannot serve because of them.
#include <algorithm>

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
          node_name(id) + ", see docs/how-to/change-membership.md");
}

void check_node_disk(const node_report& node, findings& out) {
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
  out.push_back(
      {kind_named("cannot_write"),
       who + " rejects writes: its disk is full or over its quota" + left,
       remedy().ctl("enlarge its disk or quota, or delete keys, actors or apps, which still "
                    "works; to see what each app holds: ",
                    {"app", "list"}),
       node.id});
}

/// One finding per app that has a shard without a majority of voters with free space.
void check_apps_space(const cluster_picture& cluster, findings& out) {
  std::vector<node_id> full;
  for (const auto* node : cluster.nodes()) {
    if (is_full(*node)) full.push_back(node->id);
  }
  std::map<std::string, node_set> blocked;
  for (const auto id : full) {
    for (const auto& [name, replica] : cluster.find(id)->replicas) {
      if (replica.app.empty() || !replica.peers.is_voter(id)) continue;
      if (!raft::has_quorum_without(replica.peers, full)) blocked[replica.app].insert(id);
    }
  }
  for (const auto& [app, nodes] : blocked) {
    out.push_back(
        {kind_named("no_space"),
         "app " + app + " rejects calls, because the disk is full on " + node_names(nodes),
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

void check_disks(const survey& seen, const cluster_picture& cluster, findings& out) {
  for (const auto* node : cluster.nodes()) check_node_disk(*node, out);
  check_apps_space(cluster, out);
  for (const auto& [id, groups] : seen.stalled) {
    out.push_back(
        {kind_named("cannot_write"),
         node_name(id) + " is connected, but stores no new entries of " + first_few(groups),
         remedy_for_failing_disk(id), id});
  }
}

std::map<node_id, std::vector<std::string>> find_stalled(const survey& seen,
                                                         const std::vector<node_report>& later) {
  const cluster_picture cluster(seen);
  // Its own report has the reason, or it has none because it is down.
  const auto is_explained = [&](node_id id, const std::string& group) {
    const auto* node = cluster.find(id);
    if (node == nullptr) {
      const auto* missing = lookup(seen.missing, id);
      return missing == nullptr || !missing->is_older_release;
    }
    return !node->not_ready.empty() || cluster.service_of(*node, group) != service::works;
  };
  std::map<node_id, std::vector<std::string>> stalled;
  for (const auto& node : later) {
    for (const auto& [group, now] : node.replicas) {
      const auto* before = cluster.leader_of(group);
      if (before == nullptr || before->leader != node.id || before->term != now.term) continue;
      for (const auto& [id, was] : before->progress) {
        const auto* is = lookup(now.progress, id);
        // Without a match, it receives a snapshot or the leader is new.
        const bool is_behind = was.responds && !was.match.is_none() && was.match < before->commit;
        if (is_behind && is != nullptr && is->responds && is->match == was.match &&
            !is_explained(id, group)) {
          stalled[id].push_back(group);
        }
      }
    }
  }
  return stalled;
}

}  // namespace troupe::health
