#include "groups/member/candidacy.hpp"

#include <catch2/catch.hpp>

#include "groups/member/leader_preference.hpp"

namespace candidacy_test {

using namespace troupe;

namespace {

using namespace std::chrono_literals;
using groups::candidacy;
using groups::clock;

constexpr raft::group_id orders{5};
constexpr auto heartbeat = 50ms;
constexpr auto timeout = 300ms;
/// The group's stagger: its ID is a multiple of the ticks per heartbeat.
constexpr auto turn = 10ms;
const clock::time_point start{1h};

const raft::configuration& three() {
  static const auto nodes =
      raft::make_configuration({raft::node_id{1}, raft::node_id{2}, raft::node_id{3}});
  return nodes;
}

groups::node_facts facts_of(std::uint64_t id) {
  groups::node_facts f;
  f.self = raft::node_id{id};
  f.tick = 10ms;
  f.heartbeat_ticks = 5;
  f.election_timeout_ticks = 30;
  f.disk_stall_max = 1s;
  return f;
}

/// The node at this rank in the leader preference, without node 3.
std::uint64_t nth(std::size_t rank) {
  const bool is_first =
      groups::leading_rank(orders, three(), raft::node_id{1}, raft::node_id{3}) == rank;
  return is_first ? 1 : 2;
}

}  // namespace

TEST_CASE("when the leader's node is gone the others campaign one after the other") {
  const auto first = facts_of(nth(0));
  const auto second = facts_of(nth(1));
  candidacy a(first, orders);
  candidacy b(second, orders);
  a.stand_soon(three(), start, raft::node_id{3});
  b.stand_soon(three(), start, raft::node_id{3});
  CHECK(a.next() == start + turn);
  CHECK(b.next() == start + turn + 2 * heartbeat);
}

TEST_CASE("a leader that may be alive gets one more heartbeat interval") {
  const auto alone = facts_of(1);
  candidacy c(alone, orders);
  c.stand_soon(raft::make_configuration({raft::node_id{1}}), start);
  CHECK(c.next() == start + heartbeat + turn);
}

TEST_CASE("each step of election priority below the highest waits an election timeout") {
  auto last = facts_of(nth(0));
  last.election_priority = 2;
  candidacy c(last, orders);
  c.stand_soon(three(), start, raft::node_id{3});
  CHECK(c.next() == start + turn + 2 * timeout);
}

TEST_CASE("an unanswered campaign is repeated after three and after six heartbeats") {
  const auto facts = facts_of(nth(0));
  candidacy c(facts, orders);
  c.stand_soon(three(), start, raft::node_id{3});
  CHECK_FALSE(c.is_due(false, start));
  auto now = c.next();
  CHECK(c.is_due(false, now));
  CHECK(c.next() == now + 3 * heartbeat);
  now = c.next();
  CHECK(c.is_due(false, now));
  CHECK(c.next() == now + 6 * heartbeat);
  CHECK(c.is_due(false, c.next()));
  CHECK(c.next() == clock::time_point::max());
}

TEST_CASE("only a new group's preferred voter campaigns when a voter loads, and once for each") {
  auto facts = facts_of(GENERATE(as<std::uint64_t>{}, 1, 2, 3));
  facts.election_priority = static_cast<std::uint8_t>(GENERATE(3, 4));
  const bool is_first =
      groups::leading_rank(orders, three(), facts.self) == 0 && facts.election_priority == 4;
  candidacy c(facts, orders);
  c.stand_soon(three(), start);
  const auto scheduled = c.next();
  for (int voter = 0; voter < 3; ++voter) {
    c.new_voter_loaded(three());
    CHECK(c.is_due(false, start) == is_first);
    CHECK_FALSE(c.is_due(false, start));
  }
  CHECK(c.next() == scheduled);
  c.new_voter_loaded(three());
  CHECK_FALSE(c.is_due(true, start));
}

TEST_CASE("a replica that knows a leader does not campaign") {
  const auto facts = facts_of(1);
  candidacy c(facts, orders);
  c.stand_soon(three(), start);
  CHECK_FALSE(c.is_due(true, start + 1min));
  CHECK(c.next() == clock::time_point::max());
}

TEST_CASE("a disk is stalled when one write takes longer than the limit, if there is one") {
  auto facts = facts_of(1);
  candidacy c(facts, orders);
  CHECK_FALSE(c.look_at_disk(1s));
  CHECK(c.look_at_disk(1001ms));
  facts.disk_stall_max = 0ms;
  CHECK_FALSE(c.look_at_disk(1h));
}

TEST_CASE("a transfer for a stalled disk is counted once, and not if the disk recovered") {
  const auto facts = facts_of(1);
  candidacy c(facts, orders);
  CHECK_FALSE(c.made_way());
  c.make_way();
  CHECK(c.look_at_disk(2s));
  CHECK(c.made_way());
  CHECK_FALSE(c.made_way());
  c.make_way();
  CHECK_FALSE(c.look_at_disk(0s));
  CHECK_FALSE(c.made_way());
}

TEST_CASE("with a full disk, leadership is offered briefly and then every five minutes") {
  const auto facts = facts_of(1);
  candidacy c(facts, orders);
  CHECK_FALSE(c.yields_to_full_disk(true, false, start));
  const auto elected = start + 1min;
  CHECK(c.yields_to_full_disk(true, true, elected));
  CHECK(c.yields_to_full_disk(true, true, elected + timeout));
  // If all disks are full, the leadership comes back and must stay.
  CHECK_FALSE(c.yields_to_full_disk(true, false, elected + timeout));
  CHECK_FALSE(c.yields_to_full_disk(true, true, elected + 2 * timeout));
  CHECK(c.yields_to_full_disk(true, true, elected + 7min));
  CHECK_FALSE(c.yields_to_full_disk(false, true, elected + 8min));
  CHECK(c.yields_to_full_disk(true, true, elected + 9min));
}

TEST_CASE("with a full disk, leadership that keeps coming back stays after three handovers") {
  const auto facts = facts_of(1);
  candidacy c(facts, orders);
  for (const auto offer : {start, start + 5min}) {
    for (int handover = 0; handover < 3; ++handover) {
      CHECK(c.yields_to_full_disk(true, true, offer + handover * 1ms));
      CHECK_FALSE(c.yields_to_full_disk(true, false, offer + handover * 1ms));
    }
    CHECK_FALSE(c.yields_to_full_disk(true, true, offer + 3ms));
  }
}

}  // namespace candidacy_test
