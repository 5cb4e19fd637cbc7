#include "cluster/health/placement_faults.hpp"

#include <algorithm>
#include <map>

namespace troupe::health {
namespace {

/// A replica counts until its node has deleted it.
bool has_misplaced_replica(const placement::directory& state,
                           const placement::group_record& group) {
  if (!state.layouts.contains(group.app)) return false;
  const auto is_outside = [&](node_id id) { return state.is_misplaced(group.app, id); };
  const auto& voters = group.settled_voters;
  return std::ranges::any_of(
             voters, [&](node_id id) { return state.is_misplaced(group.app, id, voters); }) ||
         std::ranges::any_of(group.desired.members(), is_outside) ||
         std::ranges::any_of(group.leaving, is_outside) ||
         std::ranges::any_of(group.retiring, [&](const auto& r) { return is_outside(r.first); });
}

}  // namespace

placement_faults::placement_faults(const placement::directory& state) : state_(&state) {
  placement::node_list usable;
  for (const auto& [id, node] : state.nodes) {
    if (node.has_registered() && !node.is_down() && !node.is_draining) usable.push_back(id);
  }
  usable_zones_ = placement::capacity_for({.one_per_zone = true}, state, usable);
  for (const auto& [kind, layout] : state.layouts) {
    usable_zones_of_kinds_[kind] = placement::capacity_for({0, layout.zones, true}, state, usable);
  }
}

std::vector<std::string_view> placement_faults::of(const placement::group_record& group) const {
  if (state_->mode == placement::placement_mode::every_node) return {};
  const auto& voters = group.settled_voters;
  std::size_t up = 0;
  std::size_t most_in_a_zone = 0;
  std::map<std::string_view, std::size_t> per_zone;
  for (const auto id : voters) {
    const auto* node = placement::lookup(state_->nodes, id);
    if (node == nullptr) continue;
    if (!node->is_down()) ++up;
    most_in_a_zone = std::max(most_in_a_zone, ++per_zone[node->description.zone]);
  }
  std::vector<std::string_view> faults;
  // Any other group may have dropped a lost voter without a replacement.
  const auto wanted = group.is_placed()
                          ? state_->replicas_of(group.app)
                          : std::max(voters.size(), std::min<std::size_t>(3, state_->nodes.size()));
  if (up < wanted) faults.push_back(missing_replica_fault);
  // With fewer zones, one of them must hold a majority.
  const auto* zones = placement::lookup(usable_zones_of_kinds_, group.app);
  if ((zones != nullptr ? *zones : usable_zones_) >= 3 && 2 * most_in_a_zone > voters.size()) {
    faults.push_back(zone_majority_fault);
  }
  if (has_misplaced_replica(*state_, group)) faults.push_back(misplaced_fault);
  return faults;
}

placed_app placed_app_of(const placement::directory& state, const placement::app_record& app) {
  placed_app placed{.highest_version = app.active_version, .is_kind = app.is_kind()};
  for (const auto& [id, node] : state.nodes) {
    if (!node.has_app(app)) continue;
    placed.hosts.push_back(id);
    if (const auto* range = placement::lookup(node.description.supported, app.name)) {
      placed.highest_version = std::max(placed.highest_version, range->last);
    }
  }
  if (app.has_workers()) return placed;  // its versions do not depend on the nodes
  for (const auto& [id, node] : state.nodes) {
    // A node that has never run may have an older program.
    const bool blocks = node.has_registered() ? placement::has(placed.hosts, id) &&
                                                    !node.supports(app.name, placed.highest_version)
                                              : placed.highest_version > app.active_version;
    if (blocks) placed.blocked_by.push_back(id);
  }
  return placed;
}

std::string_view state_of_node(const placement::directory& state,
                               const placement::node_record& node, std::uint64_t now_ms) {
  if (!node.is_down()) return node.has_registered() ? "up" : "joining";
  return state.is_lost(node, now_ms) ? "lost" : "down";
}

std::uint64_t move_age_ms(const placement::group_record& group, std::uint64_t now_ms) {
  return group.move ? now_ms - std::min(now_ms, group.move->started_ms) : 0;
}

}  // namespace troupe::health
