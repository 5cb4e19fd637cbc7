#include <catch2/catch.hpp>

#include "cluster.hpp"

namespace troupe::raft::testing {
namespace {

configuration with_voters(const std::vector<std::uint64_t>& voters,
                          const std::vector<std::uint64_t>& learners = {}) {
  return make_configuration(ids(voters), ids(learners));
}

}  // namespace

TEST_CASE("a change needs a responding majority of the resulting voters") {
  const auto three = with_voters({1, 2, 3});
  const auto lost = check_majority(three, with_voters({1, 2}), ids({1, 3}));
  CHECK(lost.result == vote_result::lost);
  CHECK(lost.unresponsive == ids({2}));
  // A demoted voter responds but no longer counts.
  CHECK(check_majority(three, with_voters({1, 2}, {3}), ids({1, 3})).result == vote_result::lost);
  // The unresponsive node itself can be removed, also from a pair.
  CHECK(check_majority(three, with_voters({1, 3}), ids({1, 3})).result == vote_result::won);
  CHECK(check_majority(with_voters({1, 2}), with_voters({1}), ids({1})).result == vote_result::won);
}

TEST_CASE("a sole voter adds any learner but promotes only one that responds") {
  const auto growing = with_voters({1}, {2});
  CHECK(check_majority(with_voters({1}), growing, {}).result == vote_result::won);
  CHECK(check_majority(growing, with_voters({1, 2}), ids({1})).result == vote_result::lost);
  CHECK(check_majority(growing, with_voters({1, 2}), ids({1, 2})).result == vote_result::won);
}

TEST_CASE("a joint configuration needs a responding majority in both halves") {
  const auto now = with_voters({1, 2, 3}, {4, 5});
  auto joint = with_voters({1, 4, 5});
  joint.outgoing = now.voters;
  CHECK(check_majority(now, joint, ids({1, 2, 3})).result == vote_result::lost);
  CHECK(check_majority(now, joint, ids({1, 4, 5})).result == vote_result::lost);
  CHECK(check_majority(now, joint, ids({1, 2, 4})).result == vote_result::won);
}

TEST_CASE("a voter that responds but has acknowledged no entry does not count") {
  auto h = leader_with(disk_of({1, 2, 3}));
  const auto poll = h->poll_members();
  h.receive(2, 1, heartbeat_response{});
  CHECK(h->check_poll(poll, with_voters({1, 2})).result == vote_result::pending);
  h.receive(2, 1, accepted_to(1));
  CHECK(h->check_poll(poll, with_voters({1, 2})).result == vote_result::won);
}

TEST_CASE("a poll counts only responses that arrive after it began") {
  const bool quiesces = GENERATE(false, true);
  cluster c(3, [=](core_options& o) { o.quiesce_after_ticks = quiesces ? 2 : 0; });
  c.elect(1);
  c.tick(5);
  REQUIRE(c[1]->status().quiesced == quiesces);
  c.isolate(2);
  const auto poll = c[1]->poll_members();
  CHECK(c[1]->check_poll(poll, with_voters({1, 3})).result == vote_result::pending);
  c.settle();
  CHECK(c[1]->check_poll(poll, with_voters({1, 3})).result == vote_result::won);
  CHECK(c[1]->check_poll(poll, with_voters({1, 2})).result == vote_result::pending);
  c.tick(10);
  const auto check = c[1]->check_poll(poll, with_voters({1, 2}));
  CHECK(check.result == vote_result::lost);
  CHECK(check.unresponsive == ids({2}));
}

}  // namespace troupe::raft::testing
