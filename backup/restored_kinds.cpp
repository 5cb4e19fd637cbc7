#include "backup/restored_kinds.hpp"

#include <algorithm>
#include <chrono>
#include <future>

#include "backup/awaited.hpp"
#include "backup/directory_calls.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "cluster/placement/planner/app_plan.hpp"
#include "cluster/placement/wording.hpp"
#include "codec/group_name.hpp"
#include "node/node_internals.hpp"

namespace troupe::groups {
namespace {

constexpr std::chrono::minutes group_creation_timeout{5};

/// Empty unless this node votes in one of the groups, and does not run it yet.
std::string unstarted_group(node& on, const std::vector<restored_group>& groups) {
  awaited<node_status> asked;
  on.status(asked.taker());
  const auto now = asked.wait({});
  std::set<std::string_view> running;
  for (const auto& local : now.groups) {
    if (local.available && local.core.peers.is_voter(now.id)) running.insert(local.name);
  }
  const auto state = on.inside().cluster->snapshot();
  for (const auto& group : groups) {
    const auto* const id = placement::lookup(state->group_ids, group.name);
    if (id == nullptr || running.contains(group.name)) continue;
    if (state->groups.at(*id).desired.is_voter(on.inside().facts->self)) return group.name;
  }
  return {};
}

}  // namespace

raft::expected<std::vector<restored_group>, error> groups_to_create(
    node& on, const std::vector<codec::backup_app>& apps, const std::vector<std::string>& groups) {
  std::vector<restored_group> missing;
  if (std::ranges::none_of(apps, &codec::backup_app::is_kind)) return missing;
  const auto current = current_directory(on);
  if (!current) return raft::unexpected(current.error());
  const auto& state = **current;
  const auto voters = placement::default_voters(state);
  for (const auto& name : groups) {
    const std::string kind(codec::kind_named_by(name));
    if (!codec::is_of_kind(apps, name) || !state.is_kind(kind)) continue;
    const auto adds_kind = [&](const auto& n) { return n.second.has_app(state.apps.at(kind)); };
    if (state.group_ids.contains(name) || std::ranges::none_of(state.nodes, adds_kind)) continue;
    missing.push_back({name, {}, voters});
  }
  if (state.groups.size() + missing.size() <= placement::groups_max) return missing;
  return raft::unexpected(
      error{error_code::refused,
            "the backup's groups cannot be created: " +
                placement::describe({placement::rejection_code::too_many_groups, {}, {}}, state),
            {}});
}

error create_groups(node& on, const std::vector<codec::backup_app>& apps,
                    const std::vector<std::string>& groups, const std::function<bool()>& pause) {
  error stopping{error_code::shutting_down, "the node is stopping", {}};
  const auto missing = groups_to_create(on, apps, groups);
  if (!missing || missing->empty()) return missing ? error{} : missing.error();
  const auto end = std::chrono::steady_clock::now() + group_creation_timeout;
  std::vector<std::future<error>> created;
  for (const auto& group : *missing) {
    created.push_back(on.create_group(group.name, group_creation_timeout));
  }
  for (auto& each : created) {
    while (each.wait_for(std::chrono::seconds{0}) != std::future_status::ready) {
      if (!pause()) return stopping;
    }
    if (auto why = each.get(); why.code != error_code::ok) return why;
  }
  for (;;) {
    const auto name = unstarted_group(on, *missing);
    if (name.empty()) return {};
    if (std::chrono::steady_clock::now() > end) {
      return {error_code::no_leader, "this node has not started group " + name, {}};
    }
    if (!pause()) return stopping;
  }
}

error note_group_ids(node& on, const std::vector<std::string>& groups, restore_plan& plan) {
  if (groups.empty()) return {};
  const auto state = current_directory(on);
  if (!state) return state.error();
  for (const auto& name : groups) {
    const auto* const id = placement::lookup((*state)->group_ids, name);
    plan.ids[name] = id != nullptr ? *id : raft::group_id{};
  }
  return {};
}

bool has_removed_groups(node& on, const restore_plan& plan) {
  if (plan.ids.empty()) return false;
  const auto state = on.inside().cluster->snapshot();
  return std::ranges::any_of(
      plan.ids, [&](const auto& group) { return !state->groups.contains(group.second); });
}

void drop_removed_groups(node& on, restore_plan& plan) {
  if (plan.ids.empty()) return;
  const auto is_missing_in = [&plan](const placement::directory& state) {
    return [&plan, &state](const restored_group& group) {
      const auto* const id = placement::lookup(plan.ids, group.name);
      return id != nullptr && !state.groups.contains(*id);
    };
  };
  if (std::ranges::none_of(plan.groups, is_missing_in(*on.inside().cluster->snapshot()))) return;
  // After a restart, the local view may be older than a group.
  if (const auto state = current_directory(on)) std::erase_if(plan.groups, is_missing_in(**state));
}

}  // namespace troupe::groups
