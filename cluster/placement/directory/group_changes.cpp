#include "cluster/placement/directory/group_changes.hpp"

#include <algorithm>
#include <functional>
#include <utility>

#include "cluster/placement/directory/move_limits.hpp"

namespace troupe::placement {
namespace {

constexpr std::uint64_t no_disk = UINT64_MAX;

}  // namespace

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

bool is_used(const directory& state, group_id id) {
  return state.groups.contains(id) || state.removed.contains(id) || state.closing.contains(id);
}

group_record& insert_group(directory& state, group_id id, const std::string& name,
                           const std::string& app) {
  state.group_ids[name] = id;
  auto& group = state.groups[id];
  group.id = id;
  group.name = name;
  group.app = app;
  return group;
}

/// A rescue may have rolled the directory back, so a retiring node may be a member again. It gets a
/// new order when the group next converges without it.
void withdraw_orders(directory& state, group_record& group) {
  end_move(state, group);
  for (const auto& [id, order] : std::exchange(group.retiring, {})) {
    group.leaving = with(std::move(group.leaving), id);
    group.is_converged = false;
  }
}

void reset_placement(directory& state, group_record& group, const raft::configuration& peers,
                     generation now) {
  withdraw_orders(state, group);
  for (const node_id id : peers.learners) group.leaving = with(std::move(group.leaving), id);
  group.settled_voters = peers.voters;
  group.possible_voters.clear();
  set_desired(group, state.placement_of(group, peers.voters), now);
}

void settle(group_record& group, const raft::configuration& peers) {
  group.desired = peers;
  group.settled_voters = group.possible_voters = peers.voters;
  group.leaving.clear();
  group.is_converged = true;
}

void set_initial_disk(directory& state, node_id node, std::uint64_t storage_id) {
  for (auto& [id, group] : state.groups) {
    for (auto* initial : {&group.initial_voters, &group.initial_learners}) {
      auto* named = lookup(*initial, node);
      if (named != nullptr && *named != no_disk) *named = storage_id;
    }
  }
}

void forget_replicas(directory& state, node_id node) {
  set_initial_disk(state, node, no_disk);
  if (state.hold.node == node) state.hold.groups.clear();
  for (auto& [id, group] : state.groups) {
    std::erase(group.leaving, node);
    group.retiring.erase(node);
  }
  for (auto next = state.closing.begin(); next != state.closing.end();) {
    close_on(state, (next++)->first, node);
  }
}

void forget_voter(directory& state, node_id node) {
  for (auto& [id, group] : state.groups) {
    std::erase(group.possible_voters, node);
    std::erase(group.settled_voters, node);
    if (group.settled_voters.empty()) group.settled_voters = group.desired.voters;
  }
}

void erase_group(directory& state, group_id id) {
  auto& group = state.groups.at(id);
  end_move(state, group);
  state.group_ids.erase(group.name);
  state.group_quotas.erase(id);
  state.groups.erase(id);
}

void replace_with_tombstone(directory& state, group_id id, generation now) {
  erase_group(state, id);
  state.removed[id] = now;
}

void begin_closing(directory& state, group_id id, generation now) {
  const auto& group = state.groups.at(id);
  auto voters_min = std::min(group.settled_voters.size(), group.desired.voters.size());
  // A move that was cancelled or replaced may have left it with fewer voters than either.
  if (!group.is_converged) voters_min = std::min(voters_min, std::size_t{3});
  state.closing[id] = {group.name, group.possible_voters,
                       static_cast<std::uint32_t>(voters_min / 2)};
  state.closing_ids[group.name] = id;
  state.last_removals[era_of(now.term)] = now;
  // Replicas from an earlier era cannot learn of the removal from `last_removals`.
  if (group.created_in.is_none() || era_of(group.created_in) != era_of(now.term)) {
    state.removed[id] = now;
  }
  erase_group(state, id);
}

void close_on(directory& state, group_id id, node_id node) {
  auto& closing = state.closing.at(id);
  std::erase(closing.awaited, node);
  if (closing.awaited.size() <= closing.tolerated) end_closing(state, id);
}

void end_closing(directory& state, group_id id) {
  if (const auto ended = state.closing.extract(id)) state.closing_ids.erase(ended.mapped().name);
}

void abandon_resharding(directory& state, const std::string& app, std::string reason) {
  auto* attempt = lookup(state.reshardings, app);
  if (attempt == nullptr || attempt->phase != resharding_phase::building) return;
  attempt->phase = resharding_phase::cancelling;
  attempt->reason = std::move(reason);
}

}  // namespace troupe::placement
