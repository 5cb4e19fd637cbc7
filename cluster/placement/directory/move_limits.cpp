#include "cluster/placement/directory/move_limits.hpp"

#include <algorithm>

namespace troupe::placement {

bool holds_slot(const group_record& group, node_id node, move_reason reason) {
  return group.move && is_balancing(group.move->reason) == is_balancing(reason) &&
         has(group.move->nodes, node);
}

node_list nodes_of_move(const directory& state, const group_record& group, const node_list& voters,
                        std::uint64_t now_ms) {
  const auto& from = group.desired;
  const auto to = state.placement_of(group, voters);
  node_list nodes;
  for (const auto& [id, node] : state.nodes) {
    const bool is_involved = from.is_voter(id) != to.is_voter(id) ||
                             from.is_learner(id) != to.is_learner(id) ||
                             (group.move && has(group.move->nodes, id));
    if (is_involved && !state.is_lost(node, now_ms)) nodes.push_back(id);
  }
  return nodes;
}

bool is_half_down(const directory& state) {
  return 2 * state.down_count() >= state.nodes.size();
}

node_list without_given_up(const directory& state, const node_list& voters) {
  auto staying = voters;
  std::erase_if(staying, [&](node_id id) { return state.nodes.at(id).is_given_up(); });
  return 2 * staying.size() > voters.size() ? staying : voters;
}

bool is_abandoned(const directory& state, const group_record& group) {
  if (group.is_placed() || group.id == directory_group) return false;
  for (const auto& [id, node] : state.nodes) {
    if (!node.is_down() && node.description.supported.contains(group.name)) return false;
  }
  const auto staying = without_given_up(state, group.possible_voters);
  // During a move either set may be the actual one, and the record can keep only one of them.
  const auto before = without_given_up(state, group.settled_voters);
  const auto after = without_given_up(state, group.desired.voters);
  return staying != group.possible_voters &&
         ((staying == after && std::ranges::includes(staying, before)) ||
          (staying == before && std::ranges::includes(staying, after)));
}

bool starts_cooldown(const directory& state, move_reason reason, std::uint64_t now_ms) {
  if (!is_balancing(reason)) return reason == move_reason::requested;
  return !state.grown_at_ms || has_passed(balancing_cooldown_ms, *state.grown_at_ms, now_ms);
}

bool is_cooling_down(const group_record& group, std::uint64_t now_ms) {
  return group.balanced_at_ms && !has_passed(balancing_cooldown_ms, *group.balanced_at_ms, now_ms);
}

}  // namespace troupe::placement
