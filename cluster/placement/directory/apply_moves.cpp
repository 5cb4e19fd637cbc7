// The commands that start, cancel and finish moves.
#include <algorithm>
#include <functional>
#include <utility>

#include "cluster/placement/directory/apply.hpp"
#include "cluster/placement/directory/group_changes.hpp"
#include "cluster/placement/directory/move_limits.hpp"

namespace troupe::placement {
namespace {

bool is_usual_voter_count(std::size_t count) {
  return count == 3 || count == 5;
}

outcome check_generation(const directory& state, group_id id, generation expected) {
  const auto* group = lookup(state.groups, id);
  if (group == nullptr) return reject(rejection_code::unknown_group, {}, id);
  if (group->generation != expected) return reject(rejection_code::stale_generation, {}, id);
  return {};
}

outcome check_target(const directory& state, const group_record& group, const node_record& node) {
  if (!node.has_registered()) return reject(rejection_code::unknown_node, node.id, group.id);
  if (node.is_down()) return reject(rejection_code::target_down, node.id, group.id);
  if (node.is_draining) return reject(rejection_code::target_draining, node.id, group.id);
  if (group.retiring.contains(node.id)) {
    return reject(rejection_code::target_retiring, node.id, group.id);
  }
  if (group.is_placed() && !node.can_host(state.apps.at(group.app))) {
    return reject(rejection_code::unsupported_version, node.id, group.id);
  }
  return {};
}

bool is_allowed_count(const directory& state, const group_record& group, const node_list& voters) {
  const auto before = group.desired.voters.size();
  const auto count = voters.size();
  const auto replicas = state.replicas_of(group.app);
  if (!group.is_placed() ? is_usual_voter_count(count) : count == replicas) return true;
  // There may be too few nodes for the right count.
  if (count >= before) return count == before || count < replicas;
  return voters == without_given_up(state, group.desired.voters);
}

outcome check_voters(const directory& state, const group_record& group, const node_list& voters) {
  if (auto valid = check_node_list(state, voters); !valid) return valid;
  if (!is_allowed_count(state, group, voters)) {
    return reject(rejection_code::wrong_voter_count, {}, group.id);
  }
  if (state.placement_of(group, voters) == group.desired) {
    return reject(rejection_code::no_change, {}, group.id);
  }
  for (const node_id id : voters) {
    if (group.desired.is_voter(id)) continue;
    if (auto valid = check_target(state, group, state.nodes.at(id)); !valid) return valid;
    if (state.is_misplaced(group.app, id, voters)) {
      return reject(rejection_code::target_misplaced, id, group.id);
    }
  }
  return {};
}

bool repairs_something(const directory& state, const group_record& group, const move_group& asked,
                       std::uint64_t now_ms) {
  if (asked.reason == move_reason::missing_voter) {
    return is_missing_voter(group) && asked.voters.size() > group.desired.voters.size();
  }
  return std::ranges::any_of(group.desired.members(), [&](node_id id) {
    const auto& node = state.nodes.at(id);
    const bool is_dropped =
        !has(asked.voters, id) && (group.is_placed() || group.desired.is_voter(id));
    if (asked.reason == move_reason::misplaced) {
      return is_dropped && state.is_misplaced(group.app, id, group.desired.voters);
    }
    return is_dropped && (asked.reason == move_reason::node_lost
                              ? state.is_lost(node, now_ms) || node.is_given_up()
                              : node.is_draining);
  });
}

outcome check_repair(const directory& state, const group_record& group, const move_group& asked,
                     std::uint64_t now_ms) {
  if (is_half_down(state)) return reject(rejection_code::half_down);
  if (repairs_something(state, group, asked, now_ms)) return {};
  return reject(rejection_code::nothing_to_repair, {}, group.id);
}

outcome check_balancing(const directory& state, const group_record& group, std::uint64_t now_ms) {
  for (const auto& [id, node] : state.nodes) {
    if (node.is_down()) return reject(rejection_code::node_down, id);
  }
  if (!group.is_converged) return reject(rejection_code::not_converged, {}, group.id);
  if (is_cooling_down(group, now_ms)) return reject(rejection_code::cooldown, {}, group.id);
  return {};
}

outcome check_reason(const directory& state, const group_record& group, const move_group& asked,
                     std::uint64_t now_ms) {
  if (asked.reason == move_reason::requested) return {};
  if (state.mode == placement_mode::paused || state.must_stay(group.id, now_ms)) {
    return reject(rejection_code::placement_paused);
  }
  return is_repair(asked.reason) ? check_repair(state, group, asked, now_ms)
                                 : check_balancing(state, group, now_ms);
}

}  // namespace

outcome apply(directory& state, const entry_stamp& entry, const enable_placement& asked) {
  if (!is_usual_voter_count(asked.replicas) || asked.repair_after_ms == 0) {
    return reject(rejection_code::invalid_argument);
  }
  if (state.mode == placement_mode::every_node) {
    state.mode = placement_mode::running;
    state.grown_at_ms = entry.time_ms;
    state.members = {};
  }
  if (std::exchange(state.roles, std::nullopt)) {
    // Placement expects every node in each fixed group.
    for (auto& [id, group] : state.groups) {
      if (group.is_placed()) continue;
      auto all = state.placement_of(group, group.desired.voters);
      if (all != group.desired) set_desired(group, std::move(all), entry.position);
    }
  }
  state.replicas = asked.replicas;
  state.repair_after_ms = asked.repair_after_ms;
  return {};
}

outcome apply(directory& state, const entry_stamp& /*entry*/, const set_paused& asked) {
  if (state.mode == placement_mode::every_node) return reject(rejection_code::placement_disabled);
  state.mode = asked.is_paused ? placement_mode::paused : placement_mode::running;
  if (!asked.is_paused) state.hold.groups.clear();
  return {};
}

outcome apply(directory& state, const entry_stamp& /*entry*/, const hold_groups& asked) {
  const auto& [node, groups, number] = asked.hold;
  if (state.mode == placement_mode::every_node) return reject(rejection_code::placement_disabled);
  if (!state.nodes.contains(node)) return reject(rejection_code::unknown_node, node);
  if (number == 0 || std::ranges::adjacent_find(groups, std::greater_equal{}) != groups.end()) {
    return reject(rejection_code::invalid_argument);
  }
  if (!state.hold.supersedes(asked.hold)) state.hold = asked.hold;
  return {};
}

outcome apply(directory& state, const entry_stamp& /*entry*/, const place_kind& asked) {
  const auto& [replicas, zones, one_per_zone] = asked.layout;
  if (state.mode == placement_mode::every_node) return reject(rejection_code::placement_disabled);
  if (!state.is_kind(asked.kind)) return reject(rejection_code::unknown_app);
  if ((replicas != 0 && !is_usual_voter_count(replicas)) ||
      std::ranges::adjacent_find(zones, std::greater_equal{}) != zones.end()) {
    return reject(rejection_code::invalid_argument);
  }
  state.layouts.erase(asked.kind);
  if (asked.layout != kind_layout{}) state.layouts[asked.kind] = asked.layout;
  return {};
}

outcome apply(directory& state, const entry_stamp& entry, const move_group& asked) {
  if (state.mode == placement_mode::every_node) return reject(rejection_code::placement_disabled);
  if (auto current = check_generation(state, asked.group, asked.expected); !current) return current;
  auto& group = state.groups.at(asked.group);
  if (auto valid = check_voters(state, group, asked.voters); !valid) return valid;
  if (auto valid = check_reason(state, group, asked, entry.time_ms); !valid) return valid;
  auto nodes = nodes_of_move(state, group, asked.voters, entry.time_ms);
  for (const node_id id : nodes) {
    if (is_at_limit(state.nodes.at(id).moves, asked.reason, asked.is_small) &&
        !holds_slot(group, id, asked.reason)) {
      return reject(rejection_code::move_limit, id, group.id);
    }
  }

  begin_move(state, group, {asked.reason, std::move(nodes), entry.time_ms});
  set_desired(group, state.placement_of(group, asked.voters), entry.position);
  if (starts_cooldown(state, asked.reason, entry.time_ms)) group.balanced_at_ms = entry.time_ms;
  return {};
}

outcome apply(directory& state, const entry_stamp& entry, const cancel_move& asked) {
  if (auto current = check_generation(state, asked.group, asked.expected); !current) return current;
  auto& group = state.groups.at(asked.group);
  if (!group.move) return reject(rejection_code::no_change, {}, group.id);
  end_move(state, group);
  set_desired(group, state.placement_of(group, group.settled_voters), entry.position);
  return {};
}

outcome apply(directory& state, const entry_stamp& entry, const report_converged& asked) {
  if (auto current = check_generation(state, asked.group, asked.reached); !current) return current;
  auto& group = state.groups.at(asked.group);
  if (group.move && group.move->reason == move_reason::load) state.load_moved_at_ms = entry.time_ms;
  end_move(state, group);
  group.is_converged = true;
  group.settled_voters = group.possible_voters = group.desired.voters;
  // Without placement, a node keeps its replicas, and may be added again with them at any time.
  if (state.has_members()) group.leaving.clear();
  for (const node_id id : std::exchange(group.leaving, {})) {
    group.retiring[id] = {group.generation, asked.entry};
  }
  return {};
}

outcome apply(directory& state, const entry_stamp& /*entry*/, const confirm_deletion& asked) {
  if (state.closing.contains(asked.group)) {
    // One that carries an order is about an earlier replica, and the node may have a later one.
    if (asked.order != generation{}) {
      return reject(rejection_code::stale_generation, asked.node, asked.group);
    }
    close_on(state, asked.group, asked.node);
    return {};
  }
  auto* group = lookup(state.groups, asked.group);
  if (group == nullptr) return reject(rejection_code::unknown_group, {}, asked.group);
  const auto* order = lookup(group->retiring, asked.node);
  if (order == nullptr || order->generation != asked.order) {
    return reject(rejection_code::stale_generation, asked.node, asked.group);
  }
  group->retiring.erase(asked.node);
  return {};
}

}  // namespace troupe::placement
