// next_book: the address book that goes with a change of members, or why the change makes no sense.
// Knows neither the log nor who leads, nor what time it is.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "codec/membership.hpp"
#include "groups/cluster/peer_table.hpp"
#include "raft/expected.hpp"
#include "raft/types.hpp"

namespace troupe::groups {

/// When a node is said to be added, in microseconds since 1970. The nodes take the greater of two
/// records for the newer one, and leaders' clocks differ: so each addition goes beyond the last one
/// that is known, 0 when there was none.
std::uint64_t time_of_addition(std::uint64_t clock_us, std::uint64_t last_known);

/// The records of `members`, to whom `wanted` leads.
raft::expected<codec::address_book, std::string> book_after(
    const codec::membership_request& wanted, const std::vector<raft::node_id>& members,
    const peer_table& nodes, std::uint64_t clock_us);

/// A learner that is to vote once it has caught up stands in the book twice.
void mark_to_vote(codec::address_book& book, const std::vector<raft::node_id>& learners);
std::vector<raft::node_id> marked_to_vote(const codec::address_book& book);

/// With which data directories the members take part: `self` with `birth`, the others as far as
/// `nodes` knows. So the entry that gives a node its vote tells it whose votes to count.
void tell_births(codec::address_book& book, const peer_table& nodes, raft::node_id self,
                 std::uint64_t birth);
/// The book without its births, unless ours is among them. A node that joins replays the books of
/// the past, and by theirs it would refuse a leader whose disk was replaced since.
codec::address_book as_read_by(codec::address_book book, raft::node_id self, std::uint64_t birth);

}  // namespace troupe::groups
