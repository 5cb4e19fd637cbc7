#include "cluster/planning/shard_readiness.hpp"

#include <algorithm>

#include "cluster/directory/app_table.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "cluster/placement/planner/app_plan.hpp"
#include "cluster/planning/worker_app_rules.hpp"
#include "codec/short_listing.hpp"
#include "groups/group_problem.hpp"

namespace troupe::groups {
namespace {

/// Election timeouts for which a shard's replica that has just started is expected to find a
/// leader.
constexpr int timeouts_to_find_leader = 5;

/// A replica that is still being added, or is on its way out, serves nobody.
bool is_settled_voter(const placement::group_record& group, raft::node_id node) {
  return group.desired.is_voter(node) && placement::has(group.settled_voters, node);
}

/// All nodes start an app's new shards at once. If that made them unready, a load balancer would
/// cut off the other apps too.
bool is_just_resharded(const app_spec_ptr& app) {
  constexpr std::chrono::seconds start_time_max{30};
  return app && app->resharded_at && clock::now() < *app->resharded_at + start_time_max;
}

/// Whether the node's readiness depends on its replica of the group. `app` may be null.
bool is_needed(const placement::group_record& group, const app_spec_ptr& app, raft::node_id self) {
  if (app && app->is_kind() && !app->stored_at_start.contains(group.id)) return false;
  return is_settled_voter(group, self) && !is_just_resharded(app);
}

/// False while the app waits for a rolling upgrade or for an operator: an upgrade in turn waits for
/// this node to be ready.
bool can_be_created(const placement::directory& state, const node_facts& facts,
                    const std::string& app) {
  const auto is_declaring = [&](const auto& each) {
    const auto& [id, node] = each;
    if (id == facts.self) return !node.description.shard_counts.contains(app);
    // A node that was added may never start.
    return !node.has_registered() && facts.nodes->is_connected(id);
  };
  const auto prevents = [&](const placement::app_problem& problem) {
    return problem.app == app && problem.kind != placement::app_problem_kind::shard_count_differs;
  };
  return std::ranges::any_of(state.nodes, is_declaring) ||
         std::ranges::none_of(placement::plan_apps(state).problems, prevents);
}

/// Whether the directory is founded or about to be. Data that was stored without one gets it only
/// once every node has reported, and until then its groups must serve. A node without such groups
/// has nothing to serve.
bool expects_directory(const peer_table& nodes, const std::vector<group_entry_ptr>& local) {
  return nodes.founding_of(placement::directory_group).is_founded ||
         nodes.founding_waits_for().empty() || std::ranges::all_of(local, [](const auto& entry) {
           return entry->id() == placement::directory_group;
         });
}

void list_missing_apps(const cluster_parts& node, const placement::directory& state,
                       bool is_directory_expected, std::vector<std::string>& missing) {
  for (const auto& [name, app] : state.apps) {
    if (!app.has_workers()) continue;
    const auto hosted = node.apps->find(name);
    if (is_used_by_program(node, name)) {
      missing.push_back(name + ": " + describe_name_conflict(name));
    } else if (node.apps->maker_of_worker_apps() &&
               (!hosted || hosted->registration != app.registration)) {
      missing.push_back(name + ": starting");
    }
  }
  for (const auto& app : node.apps->all()) {
    const auto* created = placement::lookup(state.apps, app->name);
    if (app->registration != 0 || (created != nullptr && created->has_workers())) continue;
    if (created == nullptr && is_directory_expected &&
        can_be_created(state, *node.facts, app->name)) {
      missing.push_back(app->name + ": waits to be created");
    } else if (created != nullptr && app->is_kind() != created->is_kind()) {
      missing.push_back(app->name + ": this program adds it as " +
                        (app->is_kind() ? "a kind, but it is an app" : "an app, but it is a kind") +
                        " in this cluster; rename one of them");
    } else if (created != nullptr && !app->allows(created->shard_count)) {
      missing.push_back(app->name + ": was created with " + std::to_string(created->shard_count) +
                        " shards, but this program has " + std::to_string(app->shard_count) +
                        "; allow that count with shards() or shards_max()");
    }
  }
}

void list_missing_shards(const cluster_parts& node, const placement::directory& state,
                         std::vector<std::string>& missing) {
  for (const auto& [id, group] : state.groups) {
    if (!group.is_placed() || node.groups->find(id)) continue;
    const auto app = node.apps->find(group.app);
    if (app && app->shard_count == state.apps.at(group.app).shard_count &&
        is_needed(group, app, node.facts->self)) {
      missing.push_back(group.name + ": starting");
    }
  }
}

/// Without placement, no group depends on the directory's quorum. But one tenant does not decide a
/// node's readiness, so with only kinds nothing else would show that it is cut off or removed. A
/// stand-in is always ready.
bool has_only_kinds(const placement::directory& state, const std::vector<group_entry_ptr>& local) {
  return std::ranges::any_of(state.apps, [](const auto& app) { return app.second.is_kind(); }) &&
         std::ranges::all_of(local, [](const auto& entry) {
           return entry->is_of_kind() || entry->is_stand_in() ||
                  entry->id() == placement::directory_group;
         });
}

}  // namespace

bool is_used_by_program(const cluster_parts& node, const std::string& name) {
  if (const auto app = node.apps->find(name)) return app->registration == 0;
  const auto group = node.groups->find(name);
  return group && !group->is_shard() && !group->is_stand_in();
}

readiness_scope scope_of_readiness(const cluster_parts& node,
                                   const std::vector<unaccounted_replica>& unaccounted,
                                   const std::set<std::string>& dispensable) {
  readiness_scope scope;
  node.cluster->read([&](const placement::directory& state) {
    list_missing_shards(node, state, scope.missing);
    // Only now, so that a shard that starts meanwhile is in one of the two lists.
    scope.replicas = node.groups->all();
    list_missing_apps(node, state, expects_directory(*node.facts->nodes, scope.replicas),
                      scope.missing);
    std::erase_if(scope.replicas, [&](const group_entry_ptr& entry) {
      return !entry->is_shard() && dispensable.contains(entry->name());
    });
    const bool needs_directory = state.mode != placement::placement_mode::every_node ||
                                 has_only_kinds(state, scope.replicas);
    std::erase_if(scope.replicas, [&](const group_entry_ptr& entry) {
      if (entry->id() == placement::directory_group) return !needs_directory;
      if (!entry->is_shard()) return false;
      const auto app = node.apps->find(entry->app());
      if (const auto* group = placement::lookup(state.groups, entry->id())) {
        return !is_needed(*group, app, node.facts->self);
      }
      if (entry->is_of_kind() || is_just_resharded(app)) return true;
      // Unless it is reported, the view is older than the replica.
      return std::ranges::binary_search(unaccounted, entry->id(), {}, &unaccounted_replica::id);
    });
  });
  return scope;
}

std::vector<std::string> summed_up(const app_table& apps, std::vector<std::string> reasons) {
  codec::short_listing listing;
  std::erase_if(reasons, [&](const std::string& reason) {
    const auto app = apps.find(std::string_view(reason).substr(0, reason.find(':')));
    return app && app->is_kind() && !listing.shows(reason);
  });
  for (const auto& [kind, count] : listing.omitted()) {
    reasons.push_back(kind + ": " + std::to_string(count) + " more are not ready");
  }
  return reasons;
}

bool is_leaderless_shard(const node_facts& facts, const group_entry& entry,
                         const group_status& status) {
  const auto patience = facts.tick * facts.election_timeout_ticks * timeouts_to_find_leader;
  return entry.is_shard() && status.available &&
         std::ranges::none_of(status.problems, impairs_replica, &group_problem::kind) &&
         status.core.soft.leader.is_none() && clock::now() - entry.added_at() > patience;
}

}  // namespace troupe::groups
