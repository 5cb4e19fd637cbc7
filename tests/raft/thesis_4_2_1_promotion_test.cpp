// Thesis §4.2.1: when a learner may be promoted.
#include <catch2/catch.hpp>

#include "raft/promotion.hpp"

namespace thesis_4_2_1_promotion_test {

using namespace troupe::raft;

namespace {

constexpr node_id learner{4};
constexpr std::uint64_t lag_max = 10;

progress_status follower_at(std::uint64_t id, std::uint64_t match, bool is_heard) {
  progress_status p;
  p.id = node_id{id};
  p.learner = p.id == learner;
  p.state = progress_state::replicate;
  p.match = log_index{match};
  p.recently_active = is_heard;
  return p;
}

/// Node 1 leads three voters and a learner; 100 entries are committed.
core_status three_and_a_learner() {
  core_status s;
  s.self = node_id{1};
  s.soft.role = role::leader;
  s.commit = log_index{100};
  s.peers = make_configuration({node_id{1}, node_id{2}, node_id{3}}, {learner});
  s.progress = {follower_at(1, 100, true), follower_at(2, 100, true), follower_at(3, 100, true),
                follower_at(4, 95, true)};
  return s;
}

node_id promoted(const core_status& s) {
  const std::vector<node_id> wanted{learner};
  return next_to_vote(s, wanted, lag_max);
}

}  // namespace

TEST_CASE("4.2.1: a learner is promoted once it has caught up") {
  auto s = three_and_a_learner();
  CHECK(promoted(s) == learner);
  CHECK(next_to_vote(s, {}, lag_max).is_none());
  auto& newcomer = s.progress.back();
  SECTION("not while it is far behind") {
    newcomer.match = log_index{89};
    CHECK(promoted(s).is_none());
    newcomer.match = log_index{90};
    CHECK(promoted(s) == learner);
  }
  SECTION("not while it is unresponsive, however short the log is") {
    newcomer = follower_at(4, 0, false);
    s.commit = log_index{2};
    CHECK(promoted(s).is_none());
  }
  SECTION("not while a snapshot to it is in flight") {
    newcomer.state = progress_state::snapshot;
    CHECK(promoted(s).is_none());
  }
}

TEST_CASE("4.2.1: no learner is promoted if the responsive voters would not be a majority") {
  auto s = three_and_a_learner();
  s.progress[2].recently_active = false;
  CHECK(promoted(s) == learner);  // three of four
  s.peers = make_configuration({node_id{1}, node_id{2}, node_id{3}, node_id{5}}, {learner});
  s.progress.push_back(follower_at(5, 7, false));
  CHECK(promoted(s) == learner);  // three of five
  s.progress[1].recently_active = false;
  CHECK(promoted(s).is_none());
}

TEST_CASE("4.2.1: a learner waits while another change or a transfer is in progress") {
  auto s = three_and_a_learner();
  SECTION("a change that is not committed") {
    s.peers_committed = false;
  }
  SECTION("a joint phase") {
    s.peers.outgoing = {node_id{1}};
  }
  SECTION("a transfer of leadership") {
    s.transferee = node_id{2};
  }
  SECTION("a follower promotes no learner") {
    s.soft.role = role::follower;
  }
  CHECK(promoted(s).is_none());
}

}  // namespace thesis_4_2_1_promotion_test
