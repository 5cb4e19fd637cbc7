// What replicas report about their processors and data: one finding per group and problem.
#include <algorithm>
#include <map>
#include <tuple>

#include "cluster/health/checks.hpp"
#include "codec/short_listing.hpp"
#include "groups/group_problem.hpp"
#include "persistence/memory_share.hpp"

namespace troupe::health {
namespace {

/// The same problem of one group, on all nodes that report it.
struct shared_problem : replica_problem {
  std::string group;
  std::string app;
  node_set nodes{};
  node_set short_nodes{};  ///< those that may be short of memory for any command
};

/// The nodes that reported, and whose programs have, or do not have, a processor for the group.
node_set nodes_with(const cluster_picture& cluster, const std::string& group, bool has_processor) {
  node_set found;
  for (const auto* node : cluster.nodes()) {
    const auto* replica = lookup(node->replicas, group);
    const bool has_one = replica != nullptr && replica->highest_version != 0;
    if (has_one == has_processor) found.insert(node->id);
  }
  return found;
}

/// The members that did not report: what they hold is unknown.
node_set unexamined_members(const cluster_picture& cluster) {
  node_set ids;
  for (const auto& [id, node] : cluster.states()) {
    if (!node.has_reported) ids.insert(id);
  }
  return ids;
}

remedy& start_first(remedy& fix, const node_set& ids) {
  return fix.offer("start " + node_names(ids) + " and list all nodes in --endpoints",
                   action::start_node, ids);
}

/// The rest of a node's message is advice, given without knowing the other nodes' state.
std::string condition_of(const replica_problem& p) {
  return p.message.substr(0, std::min(p.message.find(". "), p.message.find("; ")));
}

bool is_in_handler(const replica_problem& p) {
  return condition_of(p).find(handler_mark) != std::string::npos;
}

/// Precedes a command that gives up data, so that it is never the only one.
remedy& inspect_first(remedy& fix, std::string_view words, const std::string& group) {
  return fix.ctl(words, {"group", "show", group});
}

/// The command is safe whatever the other replicas have done, because it asks them first.
remedy remedy_for_handler(const shared_problem& p) {
  remedy fix;
  fix.offer(p.index.is_none() ? "reject that actor's queries, and resume the shard: "
                              : "set that actor's work aside, and resume the shard: ",
            {action::set_aside, {}, p.group, {}, p.index, p.term});
  return fix.offer("; or restart " + node_names(p.nodes) + " with a fixed program",
                   action::fix_program, p.nodes, p.group);
}

bool is_about_one_command(const replica_problem& p) {
  return p.kind == "suspended" || p.kind == "out_of_memory";
}

bool may_be_node_wide(const replica_problem& p) {
  return p.kind == "out_of_memory" && !condition_of(p).contains(persistence::batch_share_mark);
}

/// An entry that some replica has applied cannot be skipped, and one that a node may apply once its
/// shortage ends should not be.
remedy remedy_for_command(const shared_problem& p, const cluster_picture& cluster) {
  remedy fix;
  const auto* with =
      p.kind == "suspended" ? " with a fixed program" : " with more memory or a fixed program";
  fix.offer("restart " + node_names(p.nodes) + with, action::fix_program, p.nodes, p.group);
  for (const auto* node : cluster.nodes()) {
    const auto* replica = lookup(node->replicas, p.group);
    if (replica == nullptr || p.nodes.contains(node->id) || replica->applied < p.index) continue;
    return fix.say("; " + node_name(node->id) + " has applied the entry, so it cannot be skipped");
  }
  if (!p.short_nodes.empty()) {
    return fix.say(
        "; the command may not be the cause, so look for what else uses up the memory or open "
        "files of " +
        node_names(p.short_nodes));
  }
  if (const auto unknown = unexamined_members(cluster); !unknown.empty()) {
    return start_first(fix.say("; before skipping the entry, "), unknown);
  }
  return inspect_first(fix, "; or check the replicas: ", p.group)
      .offer("; then drop that command on every replica: ",
             {action::skip_entry, {}, p.group, {}, p.index, p.term});
}

remedy remedy_for_conflict(const shared_problem& p, const cluster_picture& cluster) {
  const auto id = *p.nodes.begin();
  if (p.nodes.size() > 1 || !cluster.is_complete_without(id)) {
    return remedy(
        "keep every data directory: each side may have writes that the other is missing. Compare "
        "the nodes' logs, then see docs/how-to/backup.md#recover-a-cluster");
  }
  remedy fix("the other nodes keep working, but " + node_name(id) +
             " may have writes that they are missing");
  return inspect_first(fix, "; compare the replicas: ", p.group)
      .say("; to give those writes up, ")
      .offer(restart_empty, {action::restart_empty, id})
      .then(", then: ", {action::replace_member, id});
}

remedy remedy_for_no_majority(const shared_problem& p, const cluster_picture& cluster) {
  remedy fix;
  if (const auto unknown = unexamined_members(cluster); !unknown.empty()) {
    start_first(fix, unknown).say(": another replica may make a majority. If that is impossible, ");
  }
  inspect_first(fix, "fix the processor, and compare the replicas: ", p.group)
      .say(
          "; then copy each node's data directory: the other replicas are overwritten by the one "
          "that you keep");
  for (const auto id : p.nodes) {
    fix.offer(id == *p.nodes.begin() ? ": " : "; or: ", {action::keep_replica, id, p.group});
  }
  return fix;
}

/// Also for all shards of an app, which are removed together.
remedy remedy_for_unregistered(const shared_problem& p, const cluster_picture& cluster) {
  const auto& name = p.app.empty() ? p.group : p.app;
  std::string what = p.app.empty() ? "the processor" : "the app";
  auto running = nodes_with(cluster, name, true);
  if (is_kind(cluster, name)) {
    what = "the kind";
    const auto& hosts = cluster.placement().apps.at(name).hosts;
    running.insert(hosts.begin(), hosts.end());
  }
  for (const auto* node : cluster.nodes()) {
    if (node->apps.contains(name)) running.insert(node->id);
  }
  remedy fix;
  if (!running.empty()) {
    return fix.offer(
        "run the same program on all nodes; " + what + " is still on " + node_names(running),
        action::fix_program, p.nodes, name);
  }
  if (const auto unknown = unexamined_members(cluster); !unknown.empty()) {
    return start_first(fix, unknown).say(": another node may have " + what);
  }
  fix.offer("add " + what + " again; or, if it was removed on purpose, ", action::fix_program,
            p.nodes, name);
  if (!p.app.empty()) {
    return fix.ctl("check what is stored: ", {"group", "list"})
        .offer("; then delete its data: ", {action::remove_app, {}, name});
  }
  return fix.offer("save the data: ", {action::back_up, {}, name + ".backup"})
      .then("; then: ", {action::remove_group, {}, name});
}

remedy remedy_for(const shared_problem& p, const cluster_picture& cluster) {
  const auto nodes = node_names(p.nodes);
  if (p.kind == "faulty_query") {
    return remedy()
        .offer("restart " + nodes + " with a fixed program", action::fix_program, p.nodes, p.group)
        .say(", or resume the actor to try again; see docs/how-to/troubleshoot.md");
  }
  if (is_in_handler(p)) return remedy_for_handler(p);
  if (p.kind == "not_founded") {
    const auto missing = nodes_with(cluster, p.group, false);
    if (missing.empty()) {
      return remedy("start every node, with the program that has this processor");
    }
    return remedy().offer("run the program that has this processor on " + node_names(missing),
                          action::fix_program, missing, p.group);
  }
  if (p.kind == "conflict") return remedy_for_conflict(p, cluster);
  if (p.kind == "diverged") {
    if (p.nodes == nodes_with(cluster, p.group, true)) return remedy_for_no_majority(p, cluster);
    return remedy(
        "the replica is rebuilt from the majority automatically; if this recurs, make the "
        "processor deterministic");
  }
  if (p.kind == "no_majority") return remedy_for_no_majority(p, cluster);
  // Only nodes of 0.6.0 report this, and they reject `group keep` for it.
  if (p.kind == "data_differs") {
    return remedy(
        "start the nodes that are down. If this lasts, each node's log names those that "
        "differ from it; replace the node whose data is wrong");
  }
  if (p.kind == "replies_differ") return remedy("make the processor's responses deterministic");
  if (is_about_one_command(p)) return remedy_for_command(p, cluster);
  if (p.kind == "stuck") {
    return remedy("find out why the processor blocks, then restart " + nodes +
                  ": systemctl restart troupe");
  }
  if (p.kind == "unsupported_version") {
    return remedy().offer("run a program that supports the group's active version on " + nodes,
                          action::fix_program, p.nodes, p.group);
  }
  if (p.kind == "unregistered") return remedy_for_unregistered(p, cluster);
  return remedy("read the log of " + nodes + ": journalctl -u troupe");
}

void check_problems(const cluster_picture& cluster, findings& out) {
  std::map<std::tuple<std::string, std::string, raft::log_index>, shared_problem> merged;
  for (const auto* node : cluster.nodes()) {
    for (const auto* replicas : {&node->replicas, &node->unregistered}) {
      for (const auto& [name, replica] : *replicas) {
        for (const auto& problem : replica.problems) {
          if (problem.kind == start_problem) continue;  // see check_starts()
          const bool is_whole_app = problem.kind == "unregistered" && !replica.app.empty();
          // Each of these entries needs a command of its own.
          const bool has_command = is_about_one_command(problem) || is_in_handler(problem);
          const auto entry = has_command ? problem.index : raft::log_index{};
          const auto at = merged.try_emplace(
              {is_whole_app ? replica.app : name, problem.kind, entry},
              shared_problem{problem, is_whole_app ? std::string() : name, replica.app});
          at.first->second.nodes.insert(node->id);
          if (may_be_node_wide(problem)) at.first->second.short_nodes.insert(node->id);
        }
      }
    }
  }
  const auto kind_of = [](const std::string& problem) {
    const auto* kind = find_kind(problem);
    return kind == nullptr ? kind_named("replica_fault") : *kind;
  };
  std::map<std::string, codec::short_listing> listings;  // by problem
  for (const auto& [key, p] : merged) {
    const bool is_of_kind = is_kind(cluster, p.app);
    if (is_of_kind && !listings[p.kind].shows(p.group)) continue;
    const auto on = " on " + node_names(p.nodes) + ": ";
    const std::string owner = is_of_kind ? "kind " : "app ";
    out.push_back({kind_of(p.kind),
                   p.group.empty() ? (owner + p.app).append(on) + "the program does not add it"
                                   : ("group " + p.group).append(on).append(condition_of(p)),
                   remedy_for(p, cluster), *p.nodes.begin(), p.group, p.app});
  }
  for (const auto& [problem, listing] : listings) {
    for (const auto& [kind, count] : listing.omitted()) {
      out.push_back({kind_of(problem),
                     "kind " + kind + ": " + std::to_string(count) + " more groups have this fault",
                     remedy("repair those that are listed, and the next ones are shown"),
                     {},
                     {},
                     kind});
    }
  }
}

/// One finding per kind, because a factory that fails for one group often fails for all.
void check_starts(const cluster_picture& cluster, findings& out) {
  struct failure {
    std::string first_why;
    node_set nodes;
    std::set<std::string> groups;
  };
  std::map<std::string, failure> kinds;
  for (const auto* node : cluster.nodes()) {
    for (const auto& [name, replica] : node->replicas) {
      if (!has_problem(replica, start_problem)) continue;
      auto& found = kinds[replica.app];
      if (found.groups.empty() || name < *found.groups.begin()) {
        found.first_why = replica.problems.front().message;
      }
      found.nodes.insert(node->id);
      found.groups.insert(name);
    }
  }
  for (const auto& [kind, found] : kinds) {
    const auto nodes = node_names(found.nodes);
    std::vector groups(found.groups.begin(), found.groups.end());
    remedy fix("remove that cause, and the replicas start by themselves; if it is a bug, ");
    fix.offer("restart " + nodes + " with a fixed program", action::fix_program, found.nodes, kind);
    out.push_back(
        {kind_named("not_started"),
         (nodes + " cannot start ").append(first_few(groups)).append(": ") + found.first_why,
         std::move(fix), *found.nodes.begin(), groups.front(), kind});
    groups.resize(std::min(groups.size(), listed_groups_max));
    out.back().groups = std::move(groups);
  }
}

/// A node that has neither the processor nor data of a group reports nothing about it. That says
/// nothing about its program if the directory creates the group: the node may not know of it yet.
void check_missing_processors(const cluster_picture& cluster, findings& out) {
  for (const auto* node : cluster.nodes()) {
    if (node->replicas.empty() || !cluster.members().contains(node->id)) continue;
    std::vector<std::string> missing;
    for (const auto& name : cluster.led_groups()) {
      if (node->replicas.contains(name) || node->unregistered.contains(name)) continue;
      if (cluster.leader_of(name)->app.empty()) missing.push_back(name);
    }
    if (missing.empty()) continue;
    out.push_back({kind_named("version"),
                   node_name(node->id) + " has no processor for " + first_few(missing),
                   remedy().offer("run the same program on all nodes",
                                  {action::fix_program, node->id, missing.front()}),
                   node->id, missing.front()});
  }
}

/// An unfinished upgrade keeps a group at its old version, unless that is pinned on purpose.
void check_processor_versions(const cluster_picture& cluster, findings& out) {
  std::map<std::string, std::map<std::uint32_t, node_set>> by_highest;
  for (const auto* node : cluster.nodes()) {
    for (const auto& [name, replica] : node->replicas) {
      // For shards, see check_placement().
      if (replica.app.empty() && replica.is_available && replica.problems.empty() &&
          replica.pinned_version == 0) {
        by_highest[name][replica.highest_version].insert(node->id);
      }
    }
  }
  for (const auto& [group, versions] : by_highest) {
    if (versions.size() < 2) continue;
    const auto& behind = versions.begin()->second;
    out.push_back(
        {kind_named("version"),
         "group " + group + ": version " + std::to_string(versions.rbegin()->first) +
             " is not supported by " + node_names(behind),
         remedy().offer("finish the upgrade on " + node_names(behind) + ", or roll it back",
                        action::fix_program, behind, group),
         *behind.begin(), group});
  }
}

}  // namespace

void check_processors(const cluster_picture& cluster, findings& out) {
  check_problems(cluster, out);
  check_starts(cluster, out);
  check_missing_processors(cluster, out);
  check_processor_versions(cluster, out);
}

}  // namespace troupe::health
