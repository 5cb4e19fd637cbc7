#include "backup/restored_kinds.hpp"

#include <algorithm>
#include <chrono>
#include <future>

#include "backup/directory_calls.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "cluster/directory/level_check.hpp"
#include "cluster/placement/planner/app_plan.hpp"
#include "cluster/placement/wording.hpp"
#include "codec/group_name.hpp"
#include "node/node_internals.hpp"

namespace troupe::groups {
namespace {

constexpr std::chrono::minutes group_creation_timeout{1};
/// Twice what a node works on at a time, so that the timeout is hardly spent in a queue.
constexpr std::size_t creations_in_flight_max = 512;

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
  if (state.groups.size() + missing.size() <= groups_limit(*on.inside().groups)) return missing;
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
      in_flight.emplace(next->name, on.create_group(next->name, group_creation_timeout));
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
