// voter_choice: which nodes should gain or lose a group's vote: by zone first, then by load.
// Independent of why the group moves and of whether it may move now.
#pragma once

#include <cstddef>
#include <optional>

#include "cluster/placement/planner/load_table.hpp"
#include "raft/expected.hpp"

namespace troupe::placement {

using voter_choice = raft::expected<node_list, wait_reason>;

/// The best node to join `staying` as a voter of a shard; never one of its desired voters. With a
/// `reason`, a node that is at that move limit gives way to another one below the mean load.
raft::expected<node_id, wait_reason> choose_target(load_table& table, const group_load& shard,
                                                   const node_list& staying,
                                                   std::optional<move_reason> reason);

/// The voter that a shard should give up first: one on a lost or draining node, a misplaced one,
/// one that is down, or else the most loaded one in the most crowded zone.
node_id choose_source(const load_table& table, const group_load& shard, const node_list& voters);

/// The shard's desired voters, with the best targets added or the best sources removed.
voter_choice resized_voters(load_table& table, const group_load& shard, std::size_t count,
                            std::optional<move_reason> reason);

/// The voters of a group that is on every node: five, or three if there are fewer nodes or if five
/// would give one of three zones a majority. Current voters are preferred.
voter_choice spread_voters(const load_table& table, const group_load& group);

/// The next voters of a group that has a lost, draining or misplaced member, or too few voters. A
/// shard replaces one voter at a time. A node that is given up is dropped even if no other can take
/// its place.
voter_choice repaired_voters(load_table& table, const group_load& group, move_reason reason);

}  // namespace troupe::placement
