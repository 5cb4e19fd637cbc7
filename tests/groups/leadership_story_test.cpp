#include "groups/member/leadership_story.hpp"

#include <catch2/catch.hpp>

#include "groups/member/follower_lag.hpp"

namespace leadership_story_test {

using namespace troupe::groups;
using namespace std::chrono_literals;
using troupe::raft::core_status;
using troupe::raft::log_index;
using troupe::raft::make_configuration;
using troupe::raft::node_id;
using troupe::raft::role;
using troupe::raft::soft_state;
using troupe::raft::term;

namespace {

using time_point = leadership_story::time_point;

constexpr node_id us{2};
const time_point begin_of_story{1h};
const auto three = make_configuration({node_id{1}, node_id{2}, node_id{3}});

soft_state led_by(std::uint64_t leader, std::uint64_t in_term) {
  const bool is_us = node_id{leader} == us;
  return {is_us ? role::leader : role::follower, term{in_term}, node_id{leader}};
}

soft_state leaderless(std::uint64_t in_term) {
  return {role::follower, term{in_term}, node_id{}};
}

std::string text_of(const std::optional<story_line>& line) {
  return line ? (line->is_warning ? "warning: " : "info: ") + line->text : "";
}

core_status with_follower(std::uint64_t commit, std::uint64_t match) {
  core_status s;
  s.self = us;
  s.commit = log_index{commit};
  auto& follower = s.progress.emplace_back();
  follower.id = node_id{3};
  follower.match = log_index{match};
  follower.recently_active = true;
  return s;
}

}  // namespace

TEST_CASE("losing a leader logs a warning, and the next leader is logged too") {
  leadership_story story(us, 1s);
  CHECK(text_of(story.changed(led_by(1, 3), true, false, begin_of_story)).empty());
  CHECK(text_of(story.changed(leaderless(3), true, true, begin_of_story + 1s)) ==
        "warning: no leader: node 1, which led in term 3, is gone");
  CHECK(text_of(story.changed(led_by(3, 4), true, false, begin_of_story + 1'200ms)) ==
        "info: node 3 leads in term 4, after 200 ms without a leader");
}

TEST_CASE("a partitioned leader logs that it lost the quorum") {
  leadership_story story(us, 1s);
  CHECK(text_of(story.changed(led_by(2, 3), true, false, begin_of_story)) ==
        "info: this node leads in term 3");
  CHECK(text_of(story.changed(leaderless(3), true, false, begin_of_story + 1s)) ==
        "warning: leadership lost in term 3: quorum lost, most members do not respond");
  CHECK_FALSE(story.is_long_without(begin_of_story + 2'900ms));
  REQUIRE(story.is_long_without(begin_of_story + 3s));
  const auto lasts = story.still_without(three, {node_id{1}, node_id{3}}, begin_of_story + 3s);
  CHECK(text_of(lasts) ==
        "warning: no leader for 2000 ms, quorum lost: nodes 1, 3 are unreachable");
  CHECK_FALSE(story.is_long_without(begin_of_story + 1h));
  CHECK(text_of(story.changed(led_by(2, 5), true, false, begin_of_story + 9s)) ==
        "info: this node leads in term 5, after 8000 ms without a leader");
}

TEST_CASE("a leader that finds another one in a newer term has lost its leadership") {
  leadership_story story(us, 1s);
  story.changed(led_by(2, 3), true, false, begin_of_story);
  CHECK(text_of(story.changed(led_by(1, 4), true, false, begin_of_story + 1s)) ==
        "warning: leadership lost in term 3: term 4 has begun, node 1 leads");
}

TEST_CASE("a leadership transfer is not logged as a loss on any node") {
  leadership_story from(us, 1s);
  from.changed(led_by(2, 3), true, false, begin_of_story);
  from.hands_over(true);
  CHECK(text_of(from.changed(leaderless(4), true, false, begin_of_story + 1s)) ==
        "info: this node transferred leadership in term 3");
  leadership_story watches(node_id{3}, 1s);
  watches.changed(led_by(2, 3), true, false, begin_of_story);
  CHECK(text_of(watches.changed(leaderless(4), true, false, begin_of_story + 1s)).empty());
  CHECK(text_of(watches.changed(led_by(1, 4), true, false, begin_of_story + 1s)).empty());
}

TEST_CASE("a follower that stays far behind is logged once, and again when it catches up") {
  follower_lag lag;
  CHECK(lag.look(with_follower(10'000, 0), begin_of_story).empty());
  CHECK_FALSE(lag.is_due(begin_of_story + 1s));
  const auto late = lag.look(with_follower(20'000, 5'000), begin_of_story + 10s);
  REQUIRE(late.size() == 1);
  CHECK(text_of(late[0]) == "warning: node 3 is behind by 15000 entries");
  CHECK(lag.look(with_follower(20'000, 6'000), begin_of_story + 20s).empty());
  const auto there = lag.look(with_follower(20'000, 19'990), begin_of_story + 30s);
  REQUIRE(there.size() == 1);
  CHECK(text_of(there[0]) == "info: node 3 has caught up");
}

}  // namespace leadership_story_test
