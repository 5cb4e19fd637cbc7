#include "cluster/placement/directory/records.hpp"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "raft/rescue.hpp"

namespace troupe::placement {
namespace {

bool allows_zone(const kind_layout& layout, const std::string& zone) {
  return layout.zones.empty() || std::ranges::binary_search(layout.zones, zone);
}

}  // namespace

bool node_record::supports(const std::string& app, std::uint32_t version) const {
  const auto* range = lookup(description.supported, app);
  return range != nullptr && range->first <= version && version <= range->last;
}

bool node_record::has_app(const app_record& app) const {
  const bool is_declared = description.supported.contains(app.name);
  if (!app.has_workers()) return is_declared;
  return !is_declared && description.supported.contains(worker_host_name);
}

bool node_record::can_host(const app_record& app) const {
  if (app.has_workers()) return has_app(app);
  const auto* count = lookup(description.shard_counts, app.name);
  return supports(app.name, app.active_version) && (count == nullptr || *count == app.shard_count);
}

bool group_record::counts_on(node_id node) const {
  return desired.contains(node) || has(leaving, node);
}

bool directory::stays_joint(const group_record& group) const {
  if (!roles || group.generation != roles->joint || group.id == directory_group) return false;
  return roles->joint_group.is_none() ? !group.is_placed() : roles->joint_group == group.id;
}

member_role directory::role_of(node_id node, const group_record* group) const {
  const auto& peers = group != nullptr ? group->desired : members;
  if (peers.is_voter(node)) return member_role::voter;
  if (!peers.is_learner(node)) return member_role::none;
  const auto is_its = [&](const promotion& due) {
    return due.node == node &&
           (due.group.is_none() || (group != nullptr && due.group == group->id));
  };
  return roles && std::ranges::any_of(roles->promotions, is_its) ? member_role::joining
                                                                 : member_role::learner;
}

bool directory::runs(const node_record& node, const group_record& group) const {
  if (group.is_placed()) return node.has_app(apps.at(group.app));
  return group.id == directory_group || node.description.supported.contains(group.name);
}

bool directory::is_run(const group_record& group) const {
  return std::ranges::any_of(nodes, [&](const auto& node) {
    return !node.second.is_draining && runs(node.second, group);
  });
}

bool directory::awaits_leaving(node_id node) const {
  return std::ranges::any_of(groups, [&](const auto& each) {
    const auto& [id, group] = each;
    // It stays a learner of the directory to the end.
    const bool may_have_it =
        has(group.possible_voters, node) || (id != directory_group && group.counts_on(node));
    return may_have_it && is_run(group);
  });
}

bool directory::is_held(group_id group) const {
  return std::ranges::binary_search(hold.groups, group);
}

bool directory::must_stay(group_id group, std::uint64_t now_ms) const {
  const auto* const node = is_held(group) ? lookup(nodes, hold.node) : nullptr;
  return node != nullptr && !is_lost(*node, now_ms) && !node->is_given_up();
}

bool directory::is_kind(const std::string& name) const {
  const auto* app = lookup(apps, name);
  return app != nullptr && app->is_kind();
}

kind_layout directory::layout_of(const std::string& kind) const {
  const auto* layout = lookup(layouts, kind);
  return layout != nullptr ? *layout : kind_layout{};
}

std::uint32_t directory::replicas_of(const std::string& app) const {
  const auto* layout = lookup(layouts, app);
  return layout != nullptr && layout->replicas != 0 ? layout->replicas : replicas;
}

bool directory::is_misplaced(const std::string& app, node_id node,
                             std::span<const node_id> voters) const {
  const auto* layout = lookup(layouts, app);
  const auto* own = layout != nullptr ? lookup(nodes, node) : nullptr;
  if (own == nullptr) return false;
  const auto shares_zone = [&](node_id id) {
    const auto* other = id != node ? lookup(nodes, id) : nullptr;
    return other != nullptr && other->description.zone == own->description.zone;
  };
  return !allows_zone(*layout, own->description.zone) ||
         (layout->one_per_zone && std::ranges::any_of(voters, shares_zone));
}

group_class directory::class_of(const group_record& group) const {
  const auto* app = lookup(apps, group.app);
  if (app == nullptr) return group.is_placed() ? group_class::app_shard : group_class::fixed;
  if (app->is_kind()) return group_class::of_kind;
  return app->has_workers() ? group_class::worker_shard : group_class::app_shard;
}

std::optional<generation> directory::removal_of(group_id group,
                                                std::optional<generation> seen) const {
  if (const auto* tombstone = lookup(removed, group)) return *tombstone;
  if (!seen || groups.contains(group)) return std::nullopt;
  // A directory that has come past `seen` has had the group, so it must have removed it.
  const auto* last = lookup(last_removals, era_of(seen->term));
  return last != nullptr && *seen <= *last ? std::optional(*last) : std::nullopt;
}

std::uint64_t directory::last_removal() const {
  return last_removals.empty() ? 0 : last_removals.rbegin()->second.index.value();
}

bool directory::is_lost(const node_record& node, std::uint64_t now_ms) const {
  return node.is_down() && has_passed(repair_after_ms, *node.down_since_ms, now_ms);
}

bool directory::is_resharding(const std::string& app) const {
  const auto* last = lookup(reshardings, app);
  return last != nullptr && last->is_in_progress();
}

std::size_t directory::down_count() const {
  return std::ranges::count_if(nodes, [](const auto& node) { return node.second.is_down(); });
}

raft::configuration directory::placement_of(const group_record& group, node_list voters) const {
  node_list learners;
  if (group.is_placed() && has_members()) {
    learners = members.members();
    std::erase_if(learners, [&](node_id id) { return has(voters, id); });
  } else if (!group.is_placed() || mode == placement_mode::every_node) {
    for (const auto& [id, node] : nodes) {
      if (!has(voters, id)) learners.push_back(id);
    }
  }
  return raft::make_configuration(std::move(voters), std::move(learners));
}

raft::configuration with_roles(raft::configuration peers, const role_map& roles) {
  for (const auto& [id, role] : roles) {
    if (role == member_role::joining && peers.is_voter(id)) continue;
    std::erase(peers.voters, id);
    std::erase(peers.learners, id);
    if (role == member_role::none || role == member_role::lost) continue;
    auto& list = role == member_role::voter ? peers.voters : peers.learners;
    list = with(std::move(list), id);
  }
  return peers;
}

std::uint64_t era_of(raft::term term) {
  return term.value() / raft::rescue_term_leap;
}

std::size_t capacity_for(const kind_layout& layout, const directory& state,
                         const node_list& nodes) {
  std::multiset<std::string_view> zones;
  for (const node_id id : nodes) {
    const auto& zone = state.nodes.at(id).description.zone;
    if (allows_zone(layout, zone) && !(layout.one_per_zone && zones.contains(zone))) {
      zones.insert(zone);
    }
  }
  return zones.size();
}

bool has(std::span<const node_id> nodes, node_id node) {
  return std::ranges::find(nodes, node) != nodes.end();
}

node_list with(node_list nodes, node_id node) {
  if (!has(nodes, node)) nodes.insert(std::ranges::lower_bound(nodes, node), node);
  return nodes;
}

node_list without(node_list nodes, node_id node) {
  std::erase(nodes, node);
  return nodes;
}

}  // namespace troupe::placement
