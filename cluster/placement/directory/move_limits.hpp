// move_limits: how many moves may run, and when. `apply` enforces these limits, and the planner
// follows them so that its proposals are accepted. Independent of load and of node reports.
//
// A kind's group below 1 MiB copies hardly anything, so it has higher limits. The planner marks
// such a move, because `apply` knows no sizes. A group *cools down* after it was balanced or moved
// by an operator, and is not balanced meanwhile. Moving a misplaced replica counts as a repair, so
// it waits neither for a cooldown nor for a node that is down.
#pragma once

#include <cstdint>

#include "cluster/placement/directory/records.hpp"

namespace troupe::placement {

inline constexpr std::uint32_t repairs_per_node_max = 8;
inline constexpr std::uint32_t balancing_per_node_max = 2;
/// The move of a small group takes a few round trips, and hardly any bandwidth.
inline constexpr std::uint32_t small_moves_factor = 32;
inline constexpr std::uint64_t balancing_cooldown_ms = 1'800'000;

constexpr bool is_repair(move_reason reason) {
  return reason == move_reason::node_lost || reason == move_reason::node_draining ||
         reason == move_reason::missing_voter || reason == move_reason::misplaced;
}

/// An operator's move is neither. It counts with the repairs.
constexpr bool is_balancing(move_reason reason) {
  return !is_repair(reason) && reason != move_reason::requested;
}

constexpr std::uint32_t& count_of(move_counts& counts, move_reason reason) {
  return is_balancing(reason) ? counts.balancing : counts.repairs;
}

constexpr bool is_at_limit(const move_counts& counts, move_reason reason, bool is_small = false) {
  const auto factor = is_small ? small_moves_factor : 1;
  return is_balancing(reason) ? counts.balancing >= factor * balancing_per_node_max
                              : counts.repairs >= factor * repairs_per_node_max;
}

/// Whether the group's move in progress already counts against the node, under the same limit.
bool holds_slot(const group_record& group, node_id node, move_reason reason);

/// The nodes that a move to `voters` counts against: those whose role it changes, and those of the
/// move that it replaces. Lost nodes are left out, or one would limit its own repair to 8 groups.
node_list nodes_of_move(const directory& state, const group_record& group, const node_list& voters,
                        std::uint64_t now_ms);

/// With so many nodes down, a network fault is likelier than their loss.
bool is_half_down(const directory& state);

/// `voters` without the nodes that are given up, provided that a majority remains. They add nothing
/// to a quorum, so they need no replacement.
node_list without_given_up(const directory& state, const node_list& voters);

/// Whether this is the group of a processor that no running node has, and a minority of its voters
/// is given up. Without a leader it cannot drop them, and its data can be erased only once they
/// have left the cluster. So only its record drops them, and still protects the other voters.
/// Each drop keeps a majority of the record, not of the group's real voters. So if three of five
/// are dropped in turn, the group needs a rescue when its processor returns.
bool is_abandoned(const directory& state, const group_record& group);

/// Such a group cannot afford to lose a voter, so it grows as a repair.
inline bool is_missing_voter(const group_record& group) {
  return group.desired.voters.size() < 3;
}

/// For the length of a cooldown after the cluster has grown, balancing starts none: a group may
/// need several moves to make use of the new nodes.
bool starts_cooldown(const directory& state, move_reason reason, std::uint64_t now_ms);
bool is_cooling_down(const group_record& group, std::uint64_t now_ms);

}  // namespace troupe::placement
