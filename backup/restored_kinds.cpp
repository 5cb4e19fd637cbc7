#include "backup/restored_kinds.hpp"

#include <algorithm>
#include <chrono>
#include <future>
#include <memory>

#include "actors/logging.hpp"
#include "backup/directory_calls.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "cluster/directory/level_check.hpp"
#include "cluster/placement/planner/app_plan.hpp"
#include "cluster/placement/wording.hpp"
#include "cluster/planning/group_changer.hpp"
#include "cluster/planning/kind_rules.hpp"
#include "codec/feature.hpp"
#include "codec/group_name.hpp"
#include "node/node_internals.hpp"

namespace troupe::groups {
namespace {

constexpr std::chrono::minutes group_creation_timeout{1};
/// Twice what a node works on at a time, so that the timeout is hardly spent in a queue.
constexpr std::size_t creations_in_flight_max = 512;

/// See restore_layouts().
codec::kind_layout layout_after_restore(const placement::directory& state,
                                        const codec::backup_app& saved,
                                        const std::vector<std::string>& groups) {
  auto own = state.layout_of(saved.name);
  const codec::kind_layout merged{own.replicas != 0 ? own.replicas : saved.layout.replicas,
                                  own.zones.empty() ? saved.layout.zones : own.zones,
                                  own.one_per_zone || saved.layout.one_per_zone};
  if (merged == own) return own;
  const std::set<std::string_view> restored(groups.begin(), groups.end());
  const bool has_other_groups = std::ranges::any_of(state.groups, [&](const auto& group) {
    return group.second.app == saved.name && !restored.contains(group.second.name);
  });
  const bool can_be_met =
      next_placing_step(state, saved.name, merged, false).next == group_step::action::propose;
  return can_be_met && !has_other_groups ? merged : own;
}

/// This cluster's zones may have other names, and then only an operator can choose them.
error check_saved_zones(const placement::directory& state, const codec::backup_app& saved,
                        const std::vector<std::string>& groups) {
  if (!saved.has_zones || !state.is_kind(saved.name) ||
      std::ranges::count(groups, saved.name, codec::app_of_shard) == 0 ||
      !layout_after_restore(state, saved, groups).zones.empty()) {
    return {};
  }
  return {error_code::refused,
          "kind " + saved.name +
              " had to stay in certain zones when it was saved: first run troupectl placement "
              "kind " +
              saved.name + " --zones, with those of this cluster that may hold it",
          {}};
}

std::future<error> create_restored_group(node& on, const std::string& name) {
  codec::catalog_request request{codec::catalog_action::create, name};
  request.is_restored = directory_supports(*on.inside().groups, codec::feature::rescue_leaps);
  const auto done = std::make_shared<std::promise<error>>();
  on.inside().changer->ask(request, group_creation_timeout,
                           [done](const result& r) { done->set_value(r ? error{} : r.error()); });
  return done->get_future();
}

}  // namespace

error restore_layouts(node& on, const std::vector<codec::backup_app>& apps,
                      const std::vector<std::string>& groups) {
  for (const auto& saved : apps) {
    if (saved.layout == codec::kind_layout{}) continue;
    const auto state = current_directory(on);
    if (!state) return state.error();
    const auto layout = layout_after_restore(**state, saved, groups);
    if (layout != saved.layout) {
      actors::log_warning("kind {} has other replicas or zones than in the backup", saved.name);
    }
    if (layout == (*state)->layout_of(saved.name)) continue;
    const kind_placement wanted{layout.replicas, layout.zones, layout.one_per_zone};
    auto why = on.place_kind(saved.name, wanted, group_creation_timeout).get();
    if (why.code != error_code::ok) return why;
  }
  return {};
}

raft::expected<std::vector<restored_group>, error> groups_to_create(
    node& on, const std::vector<codec::backup_app>& apps, const std::vector<std::string>& groups) {
  std::vector<restored_group> missing;
  if (std::ranges::none_of(apps, &codec::backup_app::is_kind)) return missing;
  const auto current = current_directory(on);
  if (!current) return raft::unexpected(current.error());
  const auto& state = **current;
  for (const auto& app : apps) {
    auto why = check_saved_zones(state, app, groups);
    if (why.code != error_code::ok) return raft::unexpected(std::move(why));
  }
  const auto voters = placement::default_voters(state);
  for (const auto& name : groups) {
    const std::string kind(codec::kind_named_by(name));
    if (!codec::is_of_kind(apps, name) || !state.is_kind(kind)) continue;
    const auto adds_kind = [&](const auto& n) { return n.second.has_app(state.apps.at(kind)); };
    if (state.group_ids.contains(name) || std::ranges::none_of(state.nodes, adds_kind)) continue;
    missing.push_back({name, {}, voters});
  }
  if (state.groups.size() + missing.size() <= placement::many_groups_max) return missing;
  return raft::unexpected(
      error{error_code::refused,
            "the backup's groups cannot be created: " +
                placement::describe({placement::rejection_code::too_many_groups, {}, {}}, state),
            {}});
}

raft::expected<std::map<std::string, std::string>, error> create_groups(
    node& on, const std::vector<codec::backup_app>& apps, const std::vector<std::string>& groups,
    const std::set<std::string>& must_be_new, const std::function<bool(std::size_t)>& pause) {
  const auto missing = groups_to_create(on, apps, groups);
  if (!missing) return raft::unexpected(missing.error());
  std::map<std::string, std::string> failed;
  const auto is_taken = [&](const std::string& name) {
    if (!must_be_new.contains(name) || !on.inside().cluster->snapshot()->group_ids.contains(name)) {
      return false;
    }
    failed[name] = "group " + name + " was created during the restore, and is left unchanged";
    return true;
  };
  for (const auto& name : groups) is_taken(name);
  std::map<std::string, std::future<error>> in_flight;
  for (auto next = missing->begin(); next != missing->end() || !in_flight.empty();) {
    for (; next != missing->end() && in_flight.size() < creations_in_flight_max; ++next) {
      if (is_taken(next->name)) continue;
      in_flight.emplace(next->name, create_restored_group(on, next->name));
    }
    if (!pause(static_cast<std::size_t>(next - missing->begin()) - in_flight.size())) {
      return raft::unexpected(error{error_code::shutting_down, "the node is stopping", {}});
    }
    for (auto each = in_flight.begin(); each != in_flight.end();) {
      if (each->second.wait_for(std::chrono::seconds{0}) != std::future_status::ready) {
        ++each;
        continue;
      }
      auto why = each->second.get();
      if (why.code == error_code::refused) return raft::unexpected(std::move(why));  // so are all
      const bool has_failed = why.code != error_code::ok && why.code != error_code::unknown_group;
      if (has_failed) failed[each->first] = std::move(why.message);
      each = in_flight.erase(each);
    }
  }
  return failed;
}

bool has_removed_groups(node& on, const restore_plan& plan) {
  if (plan.ids.empty()) return false;
  const auto state = on.inside().cluster->snapshot();
  return std::ranges::any_of(
      plan.ids, [&](const auto& group) { return !state->groups.contains(group.second); });
}

}  // namespace troupe::groups
