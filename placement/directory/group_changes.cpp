#include "placement/directory/group_changes.hpp"

#include <algorithm>
#include <functional>
#include <utility>

#include "placement/directory/move_limits.hpp"

namespace troupe::placement {

outcome check_node_list(const directory& state, const node_list& nodes) {
  if (nodes.empty() || std::ranges::adjacent_find(nodes, std::greater_equal{}) != nodes.end()) {
    return reject(rejection_code::invalid_argument);
  }
  for (const node_id id : nodes) {
    if (!state.nodes.contains(id)) return reject(rejection_code::unknown_node, id);
  }
  return {};
}

void set_desired(group_record& group, raft::configuration desired, generation now) {
  for (const node_id id : group.desired.members()) {
    group.leaving = with(std::move(group.leaving), id);
  }
  std::erase_if(group.leaving, [&](node_id id) { return desired.contains(id); });
  for (const node_id id : desired.voters) {
    group.possible_voters = with(std::move(group.possible_voters), id);
  }
  group.desired = std::move(desired);
  group.generation = now;
  group.is_converged = false;
}

void begin_move(directory& state, group_record& group, move_record move) {
  end_move(state, group);
  for (const node_id id : move.nodes) {
    if (auto* node = lookup(state.nodes, id)) ++count_of(node->moves, move.reason);
  }
  group.move = std::move(move);
}

void end_move(directory& state, group_record& group) {
  if (!group.move) return;
  for (const node_id id : group.move->nodes) {
    if (auto* node = lookup(state.nodes, id)) --count_of(node->moves, group.move->reason);
  }
  group.move.reset();
}

}  // namespace troupe::placement
