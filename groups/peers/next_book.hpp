// next_book: computes the address book that accompanies a membership change, or why the change is
// invalid. Independent of the log, the leader and clocks.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "codec/membership.hpp"
#include "groups/peers/peer_table.hpp"
#include "raft/expected.hpp"
#include "raft/types.hpp"

namespace troupe::groups {

/// The timestamp of a node's addition, in microseconds since 1970. Nodes treat the greater of two
/// timestamps as newer, and leaders' clocks differ, so the result always exceeds `last_known` (0 if
/// there is none).
std::uint64_t time_of_addition(std::uint64_t clock_us, std::uint64_t last_known);

/// Why node `id` cannot be added at `address`; empty if it can. Nodes that are `leaving` in the
/// same change give up their addresses.
std::string address_objection(raft::node_id id, const std::string& address, const peer_table& nodes,
                              const std::vector<raft::node_id>& leaving = {});

/// The records of `members`, the membership that results from `wanted`.
raft::expected<codec::address_book, std::string> book_after(
    const codec::membership_request& wanted, const std::vector<raft::node_id>& members,
    const peer_table& nodes, std::uint64_t clock_us);

/// A learner that will be promoted once it has caught up appears twice in the address book.
void mark_to_vote(codec::address_book& book, const std::vector<raft::node_id>& learners);
std::vector<raft::node_id> marked_to_vote(const codec::address_book& book);

/// Adds the members' storage IDs: `birth` for `self`, and the others as far as `nodes` has them. So
/// the entry that promotes a node also tells it whose votes to count.
void tell_births(codec::address_book& book, const peer_table& nodes, raft::node_id self,
                 std::uint64_t birth);
/// Strips the storage IDs unless ours is among them. A joining node replays old address books,
/// whose IDs would make it reject a leader whose disk has since been replaced.
codec::address_book as_read_by(codec::address_book book, raft::node_id self, std::uint64_t birth);

}  // namespace troupe::groups
