#include "cluster/placement/planner/app_plan.hpp"

#include <algorithm>
#include <map>
#include <optional>

namespace troupe::placement {
namespace {

/// Shard counts by node.
using declarations = std::map<node_id, std::uint32_t>;

/// The nodes that a new app would be placed on, if they declared it.
node_list possible_hosts(const directory& state) {
  if (state.mode == placement_mode::every_node) return default_voters(state);
  node_list nodes;
  for (const auto& [id, node] : state.nodes) {
    if (!node.is_down() && !node.is_draining) nodes.push_back(id);
  }
  return nodes;
}

/// The versions that all of `nodes` support, if any. Those without the app do not count.
std::optional<version_range> common_versions(const directory& state, const std::string& app,
                                             const node_list& nodes) {
  std::optional<version_range> common;
  for (const node_id id : nodes) {
    const auto* own = lookup(state.nodes.at(id).description.supported, app);
    if (own == nullptr) continue;
    const auto before = common.value_or(*own);
    common = {std::max(before.first, own->first), std::min(before.last, own->last)};
  }
  return common && common->first <= common->last ? common : std::nullopt;
}

std::uint32_t most_declared(const declarations& declared) {
  std::map<std::uint32_t, std::size_t> nodes_by_count;
  for (const auto& [node, count] : declared) ++nodes_by_count[count];
  return std::ranges::max_element(nodes_by_count, {}, [](const auto& each) { return each.second; })
      ->first;
}

void plan_creation(const directory& state, const std::string& name, std::uint32_t shard_count,
                   const declarations& declared, app_plan& out) {
  const auto wait_for = [&](app_problem_kind kind, node_id node = {}) {
    out.problems.push_back({name, kind, node, shard_count});
  };
  if (state.group_ids.contains(name)) return wait_for(app_problem_kind::name_in_use);
  // A rescued directory may have forgotten an app whose shards wait to be adopted.
  if (state.mode == placement_mode::paused) return wait_for(app_problem_kind::placement_paused);

  node_list hosts;
  node_list missing;
  for (const node_id id : possible_hosts(state)) {
    const auto* count = lookup(declared, id);
    (count != nullptr && *count == shard_count ? hosts : missing).push_back(id);
  }
  if (hosts.size() < hosts_needed(state, name)) {
    return wait_for(app_problem_kind::too_few_hosts, missing.empty() ? node_id{} : missing.front());
  }
  const auto versions = common_versions(state, name, hosts);
  if (!versions) return wait_for(app_problem_kind::no_common_version);
  out.creations.push_back({{name, shard_count, versions->last}, hosts.size(), missing.empty()});
}

/// The version falls only after every node was rolled back; otherwise none could take a shard.
void plan_version(const directory& state, const app_record& app, app_plan& out) {
  node_list nodes;
  bool is_supported = false;
  for (const auto& [id, node] : state.nodes) {
    if (!node.has_registered()) return;
    nodes.push_back(id);
    is_supported = is_supported || node.supports(app.name, app.active_version);
  }
  const auto versions = common_versions(state, app.name, nodes);
  if (versions && (versions->last > app.active_version || !is_supported)) {
    out.activations.push_back({app.name, versions->last});
  }
}

}  // namespace

app_plan plan_apps(const directory& state) {
  app_plan out;
  if (!state.groups.contains(directory_group)) return out;
  std::map<std::string, declarations> apps;
  for (const auto& [id, node] : state.nodes) {
    for (const auto& [name, count] : node.description.shard_counts) apps[name][id] = count;
  }
  for (const auto& [name, declared] : apps) {
    const auto* app = lookup(state.apps, name);
    if (app != nullptr && app->has_workers()) continue;  // the nodes that declare it stop
    const auto shard_count = app != nullptr ? app->shard_count : most_declared(declared);
    for (const auto& [node, count] : declared) {
      if (count == shard_count) continue;
      out.problems.push_back({name, app_problem_kind::shard_count_differs, node, shard_count});
    }
    if (app != nullptr) {
      plan_version(state, *app, out);
    } else {
      plan_creation(state, name, shard_count, declared, out);
    }
  }
  return out;
}

std::size_t hosts_needed(const directory& state, const std::string& app) {
  const auto voters = state.mode == placement_mode::every_node
                          ? default_voters(state).size()
                          : std::min<std::size_t>(state.replicas_of(app), state.nodes.size());
  return voters / 2 + 1;
}

node_list default_voters(const directory& state) {
  if (state.has_members()) return state.members.voters;
  const auto* own = lookup(state.groups, directory_group);
  return own != nullptr ? own->desired.voters : node_list{};
}

}  // namespace troupe::placement
