// majority_check: whether a group could still commit after a membership change. A configuration is
// in force as soon as it is appended (Thesis §4.1), so one without a responding majority cannot be
// undone. Independent of how responses are collected.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "raft/configuration.hpp"
#include "raft/quorum.hpp"
#include "raft/types.hpp"

namespace troupe::raft {

/// One round in which a leader asks its members to respond; see core::poll_members().
struct member_poll {
  std::uint64_t number = 0;
  std::uint64_t ends_at_ticks = 0;
};

struct majority_check {
  vote_result result = vote_result::won;  ///< won: the change may be proposed
  std::vector<node_id> unresponsive;      ///< voters of the target; empty if won
};

/// Won if `responding` includes a majority of the voters of `target` (of both halves, if it is
/// joint), or if the change from `now` leaves the voters as they are. Otherwise lost.
[[nodiscard]] majority_check check_majority(const configuration& now, const configuration& target,
                                            std::span<const node_id> responding);

/// Why a change was rejected, for operators.
std::string describe(const majority_check& lost);

}  // namespace troupe::raft
