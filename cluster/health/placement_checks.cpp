// Groups without a leader, and what the directory and the planner report: one finding per kind of
// fault, however many groups have it.
#include <algorithm>
#include <cctype>
#include <map>

#include "cluster/health/checks.hpp"
#include "codec/group_name.hpp"

namespace troupe::health {
namespace {

/// At the default rate limit, a move copies over 100 GiB in this time.
constexpr std::uint64_t move_age_ms_max = 1'800'000;

template <class Predicate>
std::vector<std::string> placed_groups_where(const placement_summary& placement, Predicate holds) {
  std::vector<std::string> names;
  for (const auto& [name, group] : placement.groups) {
    if (holds(group)) names.push_back(name);
  }
  return names;
}

template <class Predicate>
node_set placed_nodes_where(const placement_summary& placement, Predicate holds) {
  node_set ids;
  for (const auto& [id, node] : placement.nodes) {
    if (holds(node)) ids.insert(id);
  }
  return ids;
}

/// A finding whose evidence is `what`, followed by the groups.
finding about(const placement_summary& placement, std::vector<std::string> groups,
              finding_kind kind, const std::string& what, const remedy& fix) {
  finding found{kind, what + first_few(groups), fix, {}, groups.front()};
  if (const auto* first = lookup(placement.groups, groups.front())) found.app = first->app;
  groups.resize(std::min(groups.size(), listed_groups_max));
  found.groups = std::move(groups);
  return found;
}

/// A node that the cluster rejects is running, but not with the data that its groups need.
remedy start_or_rescue(const cluster_picture& cluster, const node_set& absent) {
  auto words = "start " + node_names(absent);
  if (std::ranges::any_of(absent, [&](node_id id) { return cluster.is_outsider(id); })) {
    words += " with the previous data";
  }
  return remedy()
      .offer(words, action::start_node, absent)
      .offer("; only if that data is permanently lost: ", {action::rescue});
}

// ---- leaders -----------------------------------------------------------------------------------

/// Whether a kind's group of which no node has reported a replica is being created or removed. A
/// voter that has the kind and can write starts its replica at once, or reports why it does not.
bool comes_or_goes(const cluster_picture& cluster, const placed_group& group,
                   const placed_app& app) {
  const std::size_t able = std::ranges::count_if(group.voters, [&](node_id id) {
    const auto* node = cluster.find(id);
    return node != nullptr && !cannot_write(*node) && std::ranges::count(app.hosts, id) > 0;
  });
  return app.is_kind && 2 * able > group.voters.size();
}

/// The voters of a group that certainly has no leader, and no other finding that says why.
std::optional<std::vector<node_id>> leaderless_voters(const cluster_picture& cluster,
                                                      const std::string& name) {
  const auto* placed = lookup(cluster.placement().groups, name);
  if (placed != nullptr && !placed->leader.is_none()) return std::nullopt;
  const auto* app = placed == nullptr ? nullptr : lookup(cluster.placement().apps, placed->app);
  bool is_run = app != nullptr && !app->hosts.empty();  // otherwise it is unregistered
  auto voters = placed == nullptr ? std::vector<node_id>{} : placed->voters;
  bool has_replica = false;
  for (const auto* node : cluster.nodes()) {
    const auto* replica = lookup(node->replicas, name);
    if (replica == nullptr) continue;
    has_replica = true;
    if (!replica->leader.is_none() || replica->is_electing || replica->is_impaired() ||
        (app == nullptr && cluster.is_unready(*node, name))) {
      return std::nullopt;
    }
    is_run = is_run || replica->app.empty();
    if (voters.empty()) voters = replica->peers.voters;
  }
  if (!has_replica && app != nullptr && comes_or_goes(cluster, *placed, *app)) return std::nullopt;
  // The voters that may be running but have not reported could have a leader among themselves.
  const std::size_t unknown = std::ranges::count_if(voters, [&](node_id id) {
    return cluster.find(id) == nullptr && cluster.state_of(id) != node_state::down;
  });
  if (!is_run || voters.empty() || 2 * unknown > voters.size()) return std::nullopt;
  return voters;
}

/// Whether the voters that run with their logs are enough to elect a leader. After the loss of a
/// node, thousands of groups do that in turn, and none of them needs a rescue.
bool can_elect(const cluster_picture& cluster, const std::string& group,
               const std::vector<node_id>& voters) {
  const auto* placed = lookup(cluster.placement().groups, group);
  const std::size_t able = std::ranges::count_if(voters, [&](node_id id) {
    const auto* node = cluster.find(id);
    if (node == nullptr) return cluster.state_of(id) == node_state::up;
    const auto* replica = lookup(node->replicas, group);
    return replica != nullptr && replica->is_available && !replica->last.is_none();
  });
  return 2 * able > voters.size() && (placed == nullptr || !placed->is_moving);
}

void check_leaders(const cluster_picture& cluster, findings& out) {
  std::vector<std::string> groups;
  node_set absent;
  node_set without_program;
  node_set not_started;
  for (const auto& name : cluster.all_groups()) {
    const auto voters = leaderless_voters(cluster, name);
    if (!voters) continue;
    groups.push_back(name);
    if (can_elect(cluster, name, *voters)) continue;
    for (const auto id : *voters) {
      const auto* node = cluster.find(id);
      if (cluster.state_of(id) != node_state::up) absent.insert(id);
      if (node == nullptr) continue;
      if (node->unregistered.contains(name)) without_program.insert(id);
      const auto* replica = lookup(node->replicas, name);
      if (replica == nullptr || !replica->is_available) not_started.insert(id);
    }
  }
  if (groups.empty()) return;
  remedy fix;
  if (!without_program.empty()) {
    fix.offer("restart " + node_names(without_program) + " with a program that runs them",
              action::fix_program, without_program, groups.front());
  } else if (!absent.empty()) {
    fix = start_or_rescue(cluster, absent);
  } else if (!not_started.empty()) {
    fix.say("their replicas do not run on " + node_names(not_started) +
            "; the log there says why: journalctl -u troupe");
  } else {
    fix.offer("if no election ends this, check that their voters reach each other",
              {action::fix_network})
        .ctl(": ", {"placement", "show"});
  }
  out.push_back(about(cluster.placement(), groups, kind_named("no_leader"),
                      "groups without a leader: ", fix));
}

void check_directory_quorum(const cluster_picture& cluster, findings& out) {
  // Without any leader, the nodes are not ready, and that finding has the remedy.
  if (cluster.led_groups().empty() && !cluster.placement().is_enabled) return;
  const std::string name(codec::directory_group_name);
  if (std::ranges::any_of(cluster.nodes(), &node_report::has_directory_leader)) {
    out.push_back({kind_named("election"),
                   "the directory's leader has not reported, so placement was not examined",
                   remedy("wait a second"),
                   {},
                   name});
    return;
  }
  node_set absent;
  if (const auto* directory = lookup(cluster.placement().groups, name)) {
    absent.insert(directory->possible_voters.begin(), directory->possible_voters.end());
  }
  std::erase_if(absent, [&](node_id id) { return cluster.state_of(id) == node_state::up; });
  remedy fix;
  if (absent.empty()) {
    fix.offer("check that its voters reach each other", {action::fix_network});
  } else {
    fix = start_or_rescue(cluster, absent);
  }
  out.push_back({kind_named("directory"),
                 "the directory has no quorum, so no group can be created, moved or repaired",
                 fix,
                 {},
                 name});
}

// ---- replicas ----------------------------------------------------------------------------------

/// The waits that only an operator can end. Their own earlier commands are the first suspects.
void check_planner(const placement_summary& placement, findings& out) {
  if (placement.is_paused) {
    out.push_back({kind_named("placement"),
                   "placement is paused, so lost replicas are not replaced",
                   remedy().offer("", {action::resume_placement})});
  }
  std::map<std::string, std::vector<std::string>> lasting;  // groups by message
  for (const auto& wait : placement.waits) {
    if (wait.group.empty()) continue;
    if (wait.reason == "no_spare_node" || wait.reason == "unsupported_version" ||
        wait.reason == "no_disk_space" || wait.reason == "no_node_in_zones") {
      lasting[wait.message].push_back(wait.group);
    }
  }
  const auto drained =
      placed_nodes_where(placement, [](const auto& n) { return n.is_draining && !n.is_down; });
  for (auto& [message, groups] : lasting) {
    std::ranges::sort(groups);
    const auto advice = message.rfind("; ");
    remedy fix;
    for (const auto id : drained) {
      fix.offer(node_name(id) + " is drained and takes no replica: ", {action::cancel_drain, id});
      fix.say("; or ");
    }
    if (advice != std::string::npos) fix.say(message.substr(advice + 2)).say("; ");
    fix.ctl("to see what the planner waits for: ", {"placement", "plan"});
    out.push_back(about(placement, groups, kind_named("placement"), "cannot place ", fix));
    out.back().evidence += ": " + message.substr(0, advice);
  }
}

/// A group that is moving is about to lose its fault, or is reported as stuck.
void check_redundancy(const cluster_picture& cluster, findings& out) {
  const auto& placement = cluster.placement();
  const auto down = placed_nodes_where(placement, [](const auto& node) { return node.is_down; });
  const auto missing = placed_groups_where(
      placement, [](const auto& group) { return group.has_missing_replica && !group.is_moving; });
  if (!missing.empty()) {
    // For the planner, a node that is rejected or waits to be added is down too.
    auto stopped = down;
    std::erase_if(stopped, [&](node_id id) {
      return cluster.is_outsider(id) || cluster.state_of(id) == node_state::up;
    });
    remedy fix;
    if (!stopped.empty()) {
      fix.offer("start " + node_names(stopped) + "; or, ", action::start_node, stopped);
    }
    fix.ctl("to see what the repair waits for: ", {"placement", "plan"});
    out.push_back(about(placement, missing, kind_named("missing_replica"),
                        "groups with a missing replica: ", fix));
  }
  const auto stuck = placed_groups_where(placement, [&down](const placed_group& group) {
    return group.move_age_ms > move_age_ms_max ||
           std::ranges::any_of(group.move_targets, [&down](auto id) { return down.contains(id); });
  });
  if (stuck.empty()) return;
  out.push_back(about(placement, stuck, kind_named("move"),
                      "moves that are over 30 minutes old or whose target is down: ",
                      remedy().offer("check the target node and its log; or give up the move: ",
                                     {action::cancel_move, {}, stuck.front()})));
}

// ---- zones -------------------------------------------------------------------------------------

void check_zone_spread(const placement_summary& placement, findings& out) {
  const auto without = placed_nodes_where(placement, [](const auto& node) {
    return node.zone.empty() && node.is_registered && !node.is_down;
  });
  const auto with = placed_nodes_where(placement, [](const auto& n) { return !n.zone.empty(); });
  if (!without.empty() && !with.empty()) {
    out.push_back({kind_named("zone"),
                   "no zone is set on " + node_names(without) + ", but on " + node_names(with),
                   remedy("restart " + node_names(without) + " with --zone"), *without.begin()});
  }
  const auto groups = placed_groups_where(
      placement, [](const auto& group) { return group.has_zone_majority && !group.is_moving; });
  if (groups.empty()) return;
  out.push_back(
      about(placement, groups, kind_named("zone"), "one zone holds a majority of the voters of ",
            remedy().ctl("the planner spreads them when it can; to see what it waits for: ",
                         {"placement", "plan"})));
}

/// Also while they move, so that an operator knows when the last replica has left.
void check_kind_zones(const placement_summary& placement, findings& out) {
  const auto groups = placed_groups_where(placement, [](const auto& g) { return g.is_misplaced; });
  if (groups.empty()) return;
  out.push_back(about(placement, groups, kind_named("zone"),
                      "groups with a replica in a zone that their kind does not allow: ",
                      remedy().ctl("the planner moves them, and a node that is down deletes its "
                                   "replicas when it returns; to see what is awaited: ",
                                   {"placement", "plan"})));
}

/// Zones that promise more than they can do.
void check_zone_layout(const placement_summary& placement, findings& out) {
  std::map<std::string, std::set<std::string>> spellings;
  std::set<std::string> zones;
  for (const auto& [id, node] : placement.nodes) {
    if (node.zone.empty() || node.is_draining) continue;
    auto folded = node.zone;
    for (auto& c : folded) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    spellings[folded].insert(node.zone);
    zones.insert(node.zone);
  }
  for (const auto& [folded, names] : spellings) {
    if (names.size() < 2) continue;
    out.push_back({kind_named("zone_layout"),
                   "the zones " + first_few({names.begin(), names.end()}) +
                       " differ only in case, but count as separate zones",
                   remedy("restart their nodes with one spelling of --zone")});
  }
  if (zones.size() != 2) return;
  out.push_back({kind_named("zone_layout"),
                 "there are only two zones, " + *zones.begin() + " and " + *zones.rbegin() +
                     ", so losing one can stop every group",
                 remedy("give the nodes at least three values of --zone, or none")});
}

// ---- programs ----------------------------------------------------------------------------------

std::string title_of(const std::string& name, const placed_app& app) {
  return (app.is_kind ? "kind " : "app ") + name;
}

/// Includes nodes that are down or hold no shard: they block a version too.
void check_app_versions(const cluster_picture& cluster, findings& out) {
  std::set<std::string> explained;  // pinned on purpose, or reported as a problem
  for (const auto* node : cluster.nodes()) {
    for (const auto& [name, replica] : node->replicas) {
      if (replica.pinned_version != 0 || replica.is_impaired()) explained.insert(replica.app);
    }
  }
  for (const auto& [name, app] : cluster.placement().apps) {
    if (app.blocked_by.empty() || explained.contains(name)) continue;
    const auto behind = node_names({app.blocked_by.begin(), app.blocked_by.end()});
    out.push_back(
        {kind_named("version"),
         (title_of(name, app) + ": version " + std::to_string(app.highest_version))
             .append(" is not supported by " + behind),
         remedy().offer("finish the upgrade on " + behind + ", or roll it back; remove a lost node",
                        action::fix_program, app.blocked_by, name),
         app.blocked_by.front(),
         {},
         name});
  }
}

/// Such a node is ready, so that an app can be removed by a rollout, but it fails the app's HTTP
/// requests. One that stores replicas of the app reports them as unregistered instead.
void check_app_hosts(const cluster_picture& cluster, findings& out) {
  for (const auto& [name, app] : cluster.placement().apps) {
    node_set without;
    for (const auto* node : cluster.nodes()) {
      const auto* placed = lookup(cluster.placement().nodes, node->id);
      const auto is_of_app = [&app = name](const auto& each) { return each.second.app == app; };
      const bool has_app = std::ranges::count(app.hosts, node->id) > 0 || node->apps.contains(name);
      if (placed != nullptr && placed->is_registered && !has_app &&
          std::ranges::none_of(node->unregistered, is_of_app)) {
        without.insert(node->id);
      }
    }
    if (without.empty() || app.hosts.empty()) continue;
    const auto nodes = node_names(without);
    out.push_back({kind_named("version"),
                   (title_of(name, app) + " is missing from the program of ").append(nodes) +
                       (app.is_kind ? ", which cannot hold its groups"
                                    : ", where its HTTP requests fail"),
                   remedy().offer("restart " + nodes + " with the program that " +
                                      node_name(app.hosts.front()) + " runs",
                                  action::fix_program, without, name),
                   *without.begin(),
                   {},
                   name});
  }
}

void check_unknown_replicas(const cluster_picture& cluster, findings& out) {
  for (const auto* node : cluster.nodes()) {
    if (node->unaccounted.empty()) continue;
    out.push_back(
        {kind_named("unknown_replica"),
         node_name(node->id) + " keeps replicas that the directory does not place there: " +
             first_few(node->unaccounted),
         remedy().offer("keep its data directory, which may have the only copy; if the directory "
                        "lost entries in a rescue, adopt them: ",
                        {action::adopt_replicas}),
         node->id, node->unaccounted.front()});
  }
}

}  // namespace

void check_placement(const cluster_picture& cluster, findings& out) {
  const auto& placement = cluster.placement();
  check_leaders(cluster, out);
  if (!placement.is_current) return check_directory_quorum(cluster, out);
  check_app_versions(cluster, out);
  check_app_hosts(cluster, out);
  check_unknown_replicas(cluster, out);
  check_zone_layout(placement, out);
  if (!placement.is_enabled) return;
  check_planner(placement, out);
  check_redundancy(cluster, out);
  check_zone_spread(placement, out);
  check_kind_zones(placement, out);
}

}  // namespace troupe::health
