#include "tests/cluster/placement/simulation/auditor.hpp"

#include <algorithm>

#include "tests/cluster/placement/fixture.hpp"

namespace troupe::placement::testing {

bool auditor::allows(const directory& state, const entry_stamp& entry, const move_group& move,
                     const node_list& before) {
  const bool adds_voter = move.reason == move_reason::missing_voter;
  const bool repairs = adds_voter || move.reason == move_reason::node_lost ||
                       move.reason == move_reason::node_draining ||
                       move.reason == move_reason::misplaced;
  auto& running = moves_[move.group];
  running = {!repairs && move.reason != move_reason::requested, move.voters};
  std::erase_if(running.targets, [&](node_id id) { return has(before, id); });
  const auto& app = state.groups.at(move.group).app;
  const auto zones = state.layout_of(app).zones;
  const auto is_outside = [&](node_id id) {
    return !zones.empty() && std::ranges::count(zones, state.nodes.at(id).description.zone) == 0;
  };
  if (!is_within_limit(running) || std::ranges::any_of(running.targets, is_outside)) return false;

  if (running.is_balancing) {
    const auto* last_ms = lookup(balanced_at_ms_, move.group);
    const bool has_rested = last_ms == nullptr || entry.time_ms - *last_ms >= 30 * minute_ms;
    if (entry.time_ms - state.grown_at_ms.value() >= 30 * minute_ms) {
      balanced_at_ms_[move.group] = entry.time_ms;
    }
    return state.down_count() == 0 && has_rested;
  }
  const auto is_replaced = [&](node_id id) {
    const auto& node = state.nodes.at(id);
    const bool is_lost = node.is_down() && entry.time_ms - *node.down_since_ms >= 5 * minute_ms;
    return !has(move.voters, id) &&
           (is_lost || node.is_draining || state.is_misplaced(app, id, before));
  };
  const bool is_needed = adds_voter ? before.size() < 3 : std::ranges::any_of(before, is_replaced);
  return !repairs || (2 * state.down_count() < state.nodes.size() && is_needed);
}

bool auditor::is_within_limit(const running_move& move) const {
  for (const node_id target : move.targets) {
    int count = 0;
    for (const auto& [id, other] : moves_) {
      if (other.is_balancing == move.is_balancing && has(other.targets, target)) ++count;
    }
    if (count > (move.is_balancing ? 2 : 8)) return false;
  }
  return true;
}

void auditor::converged(const group_record& group, const entry_stamp& entry) {
  move_ended(group.id);
  for (const auto& [node, order] : group.retiring) {
    if (order.generation == group.generation) ordered_at_[{group.id, node}] = entry.position.index;
  }
}

bool auditor::is_ordered(group_id group, node_id node, raft::log_index created_at) const {
  const auto* ordered_at = lookup(ordered_at_, {group, node});
  return ordered_at != nullptr && *ordered_at > created_at;
}

}  // namespace troupe::placement::testing
