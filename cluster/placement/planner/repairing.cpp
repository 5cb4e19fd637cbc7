// The stages that restore redundancy.
#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "cluster/placement/directory/move_limits.hpp"
#include "cluster/placement/planner/stages.hpp"
#include "cluster/placement/planner/voter_choice.hpp"

namespace troupe::placement {
namespace {

std::optional<cancel_reason> why_stuck(const load_table& table, const group_load& group) {
  const auto& settled = group.record->settled_voters;
  for (const node_id id : group.voters()) {
    if (has(settled, id)) continue;
    const auto& target = table.node(id);
    if (target.is_lost || target.record->is_given_up()) return cancel_reason::target_lost;
    if (target.is_full()) return cancel_reason::target_full;
  }
  const std::size_t down =
      std::ranges::count_if(settled, [&](node_id id) { return table.node(id).record->is_down(); });
  if (group.report == nullptr && 2 * down >= settled.size()) return cancel_reason::quorum_lost;
  return std::nullopt;
}

/// Learners of the groups that are on every node stay until their node is removed.
std::optional<move_reason> repair_reason(const load_table& table, const group_record& group) {
  std::optional<move_reason> reason;
  const auto consider = [&](const node_list& members) {
    for (const node_id id : members) {
      const auto& node = table.node(id);
      if (node.is_lost) reason = move_reason::node_lost;
      if (node.is_draining && !reason) reason = move_reason::node_draining;
    }
  };
  consider(group.desired.voters);
  if (group.is_placed() && !reason) consider(group.desired.learners);
  if (!reason && is_missing_voter(group)) reason = move_reason::missing_voter;
  if (reason || !table.state().layouts.contains(group.app)) return reason;
  for (const node_id id : group.desired.members()) {
    if (table.state().is_misplaced(group.app, id, group.desired.voters)) {
      return move_reason::misplaced;
    }
  }
  return reason;
}

void repair(load_table& table, group_load& group, move_reason reason, plan& out) {
  const group_id id = group.record->id;
  if (group.report == nullptr) {
    out.waits.push_back({wait_reason::no_leader, id, {}});
  } else if (const auto voters = repaired_voters(table, group, reason)) {
    table.try_move(group, *voters, reason, out);
  } else {
    out.waits.push_back({voters.error(), id, {}});
  }
}

/// `apply` rejects repairs while half of the nodes are down, because the network may be at fault.
/// But an operator who drains a node that is down has requested that it leave its groups.
void drop_given_up_members(load_table& table, group_load& group, plan& out) {
  const auto is_given_up = [&](node_id id) { return table.node(id).record->is_given_up(); };
  const auto staying = without_given_up(table.state(), group.voters());
  const bool drops_learner =
      group.record->is_placed() && std::ranges::any_of(group.record->desired.learners, is_given_up);
  if (group.report != nullptr && (staying != group.voters() || drops_learner)) {
    table.try_move(group, staying, move_reason::requested, out);
  }
}

}  // namespace

void cancel_stuck_moves(load_table& table, plan& out) {
  for (auto& group : table.groups()) {
    if (!group.record->move) continue;
    if (const auto reason = why_stuck(table, group)) {
      out.cancellations.push_back({{group.record->id, group.record->generation}, *reason});
      table.book(group, group.record->settled_voters);
      group.is_planned = true;
    } else {
      out.waits.push_back({wait_reason::move_in_progress, group.record->id, {}});
    }
  }
}

void plan_repairs(load_table& table, plan& out) {
  std::vector<std::pair<move_reason, group_load*>> needed;
  for (auto& group : table.groups()) {
    const auto reason = repair_reason(table, *group.record);
    if (reason && !group.is_planned) needed.emplace_back(*reason, &group);
    if (reason && table.state().must_stay(group.record->id, table.now_ms())) {
      out.waits.push_back({wait_reason::being_restored, group.record->id, {}});
    }
  }
  if (is_half_down(table.state())) {
    if (!needed.empty()) out.waits.push_back({wait_reason::half_down, {}, {}});
    for (const auto& [reason, group] : needed) drop_given_up_members(table, *group, out);
    return;
  }
  // For each reason, the groups that are on every node go first: the directory is one of them.
  std::ranges::stable_sort(needed, {}, [](const auto& each) {
    const auto& [reason, group] = each;
    return std::tuple{reason != move_reason::missing_voter, reason, group->record->is_placed()};
  });
  for (const auto& [reason, group] : needed) repair(table, *group, reason, out);
}

}  // namespace troupe::placement
