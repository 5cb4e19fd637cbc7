// A replica that starts from the tombstone of a deleted one: case 4 of raft/vote_guard.hpp.
#include <catch2/catch.hpp>

#include "cluster.hpp"

namespace tombstone_test {

using namespace troupe::raft;
using namespace troupe::raft::testing;

/// Node 2 was removed by entry 10 of term 3, and last voted for node 4 in term 4.
host created_again() {
  disk held;
  held.hard = {term{4}, node_id{4}};
  held.votes_only_from = {term{3}, log_index{10}};
  core_options options;
  options.self = node_id{2};
  options.may_have_lost_all = false;
  options.check_quorum = false;
  return {options, held};
}

bool grants(host& voter, std::uint64_t election, log_position end) {
  voter.receive(3, election, vote_request{false, false, end.index, end.term});
  const auto sent = voter.take_sent<vote_response>();
  return !sent.empty() && sent.back().granted;
}

TEST_CASE("an empty replica of a group that has started asks its peers, and never campaigns") {
  disk held;
  held.snapshot.peers = make_configuration({node_id{1}, node_id{2}, node_id{3}});
  held.votes_only_from = {term{1}, log_index{1}};
  core_options options;
  options.self = node_id{2};
  options.asks_what_is_committed = true;
  options.check_quorum = false;
  host replica(options, held);
  replica.run();
  CHECK(replica.take_sent<commit_request>().size() == 2);

  replica.receive(3, 0, commit_response{});
  replica.receive(1, 1, commit_response{log_index{5}, term{1}});
  replica->campaign();
  replica.run();
  CHECK(replica.take_sent<vote_request>().empty());
  CHECK_FALSE(grants(replica, 2, {}));
  CHECK_FALSE(grants(replica, 3, {term{1}, log_index{4}}));
  CHECK(grants(replica, 4, {term{1}, log_index{5}}));
}

TEST_CASE("tombstone: a stale voter gets no vote, even after a partial catch-up and a restart") {
  auto replica = created_again();
  CHECK_FALSE(grants(replica, 5, {term{3}, log_index{9}}));
  CHECK_FALSE(grants(replica, 6, {term{2}, log_index{50}}));

  auto first = std::make_shared<entry>();
  first->index = log_index{1};
  first->term = term{1};
  append_request catching_up;
  catching_up.entries = {first};
  replica.receive(4, 7, catching_up);
  REQUIRE(replica.durable.last() == log_index{1});
  replica.crash();
  replica.start();
  CHECK_FALSE(grants(replica, 8, {term{3}, log_index{9}}));
  CHECK(grants(replica, 9, {term{3}, log_index{10}}));
}

TEST_CASE("tombstone: a replica does not vote again in the term of its predecessor's vote") {
  auto replica = created_again();
  CHECK_FALSE(grants(replica, 4, {term{3}, log_index{10}}));
  CHECK(grants(replica, 5, {term{3}, log_index{10}}));
}

TEST_CASE("tombstone: a replica that replays an old configuration does not campaign with it") {
  auto replica = created_again();
  auto old = std::make_shared<entry>();
  old->index = log_index{1};
  old->term = term{1};
  old->type = entry_type::configuration;
  old->peers = make_configuration({node_id{2}});
  append_request catching_up;
  catching_up.entries = {old};
  replica.receive(4, 4, catching_up);
  REQUIRE(replica->peers().is_voter(node_id{2}));
  replica->campaign();
  replica.run();
  CHECK(replica->soft().role == role::follower);
}

}  // namespace tombstone_test
