// A replica whose disks were restored from an old copy may have forgotten a vote: cases 1 and 2 of
// raft/vote_guard.hpp.
#include <catch2/catch.hpp>

#include "cluster.hpp"

namespace forgotten_vote_test {

using namespace troupe::raft;
using namespace troupe::raft::testing;

/// Node 1 of three, just restarted in term 2 with one entry of term 1.
host restarted(log_origin origin) {
  auto options = options_of(1);
  options.asks_what_is_committed = true;
  options.pre_vote = options.check_quorum = false;
  options.origin = origin;
  return {options, disk_with({1, 2, 3}, {1}, 2)};
}

void report_commit(host& replica, std::uint64_t peer, std::uint64_t peer_term) {
  replica.receive(peer, peer_term, commit_response{.index = log_index{1}, .term = term{1}});
}

bool grants(host& voter, std::uint64_t election) {
  voter.receive(3, election, vote_request{false, false, log_index{1}, term{1}});
  const auto sent = voter.take_sent<vote_response>();
  return !sent.empty() && sent.back().granted;
}

TEST_CASE("forgotten vote: a restarted replica abstains in the highest term that a peer reported") {
  const std::uint64_t entered = GENERATE(2U, 5U);
  auto replica = restarted(log_origin::own);
  report_commit(replica, 2, entered);
  report_commit(replica, 3, 2);
  CHECK_FALSE(grants(replica, entered));
  CHECK(grants(replica, entered + 1));
}

TEST_CASE("forgotten vote: a restarted replica campaigns above the terms that peers reported") {
  auto replica = restarted(log_origin::own);
  report_commit(replica, 2, 5);
  report_commit(replica, 3, 2);
  replica->campaign();
  replica.run();
  CHECK(replica.durable.hard == hard_state{term{6}, node_id{1}});
}

TEST_CASE("forgotten vote: a duplicate report after the check does not cost another term") {
  auto replica = restarted(log_origin::own);
  report_commit(replica, 2, 2);
  report_commit(replica, 3, 2);
  report_commit(replica, 3, 3);
  CHECK(grants(replica, 3));
}

TEST_CASE("forgotten vote: the check does not time out while a voter's reply is blocked") {
  const auto timeout = options_of(1).election_timeout_ticks;
  auto replica = restarted(log_origin::own);
  report_commit(replica, 3, 2);
  replica->replies_blocked(true);
  replica->tick(20 * timeout);
  CHECK_FALSE(grants(replica, 3));

  replica->replies_blocked(false);
  replica->tick(timeout - 1);
  CHECK_FALSE(grants(replica, 4));
  SECTION("the reply names an entry that the candidate is missing") {
    replica.receive(2, 2, commit_response{.index = log_index{2}, .term = term{2}});
    replica->tick(1);
    CHECK_FALSE(grants(replica, 9));
  }
  SECTION("no reply arrives within another timeout") {
    replica->tick(1);
    CHECK(grants(replica, 9));
  }
}

TEST_CASE("forgotten vote: a blocked reply does not start a check that has ended") {
  auto replica = restarted(log_origin::own);
  report_commit(replica, 3, 2);
  replica->tick(options_of(1).election_timeout_ticks);
  replica->replies_blocked(true);
  CHECK(grants(replica, 9));
}

TEST_CASE("forgotten vote: a known copy abstains in the term reported with a peer's log end") {
  auto replica = restarted(log_origin::moved);
  report_commit(replica, 2, 2);
  report_commit(replica, 3, 2);
  replica.receive(2, 5, log_end_response{.index = log_index{1}, .term = term{1}});
  replica.receive(3, 2, log_end_response{.index = log_index{1}, .term = term{1}});
  CHECK_FALSE(grants(replica, 5));
  CHECK(grants(replica, 6));
}

TEST_CASE("forgotten vote: a term does not get a second leader") {
  cluster group(3, [](core_options& o) {
    o.asks_what_is_committed = true;
    o.pre_vote = o.check_quorum = false;
  });
  group.elect(3);
  group.tick();
  const auto copy = group[3].durable;

  // Node 3 elects node 2, whose first entry reaches nobody. Node 1 misses that term.
  group.isolate(1);
  group.loses = [](const message& m) { return std::holds_alternative<append_request>(m.body); };
  group.elect(2);
  const auto contested = group[2]->soft().term;

  // Node 3 restarts without that vote. Of node 2's messages only its report to node 3 arrives.
  group.heal();
  group.loses = [](const message& m) {
    const bool is_report = m.to == node_id{3} && std::holds_alternative<commit_response>(m.body);
    return !is_report && (m.from == node_id{2} || (m.from == node_id{1} && m.to == node_id{2}));
  };
  group[3].crash();
  group[3].durable = copy;
  group[3].start();
  group.settle();

  group[1]->campaign();
  group.settle();
  REQUIRE(group[1]->soft().term == contested);
  CHECK(group[1]->soft().role == role::candidate);
  group[1]->campaign();
  group.settle();
  CHECK(group[1]->soft().role == role::leader);
}

}  // namespace forgotten_vote_test
