// The peer table's handshakes, links and rejections; its nodes are in roster_test.cpp.
#include "groups/peers/peer_table.hpp"

#include <catch2/catch.hpp>

namespace peer_table_test {

using namespace troupe;
using namespace std::chrono_literals;
using codec::group_level;
using groups::rejection_reason;
using raft::group_id;
using raft::node_id;

namespace {

constexpr node_id two{2};
constexpr node_id three{3};

groups::peer_table table_of_three() {
  return {{{node_id{1}, "h:1"}, {two, "h:2"}, {three, "h:3"}}, {}, node_id{1}, 1h};
}

groups::introduction hello_of_three() {
  return {three, 33, codec::newest_group_level, {group_id{7}, 70}, "h:3", 1};
}

}  // namespace

TEST_CASE("a handshake is rejected for the level, cluster ID, membership, storage ID or a clone") {
  auto table = table_of_three();
  table.agreed(codec::newest_group_level, {group_id{7}, 70});
  REQUIRE_FALSE(table.admit(hello_of_three()));
  const auto reason_if = [&](const auto& change) {
    auto hello = hello_of_three();
    change(hello);
    const auto rejected = table.admit(hello);
    return rejected ? name_of(rejected->reason) : "accepted";
  };
  CHECK(reason_if([](auto& h) { h.level = codec::oldest_live_level; }) == "old_level");
  CHECK(reason_if([](auto& h) { h.lineage.number = 71; }) == "other_cluster");
  CHECK(reason_if([](auto& h) { h.lineage = {group_id{8}, 71}; }) == "accepted");
  CHECK(reason_if([](auto& h) { h.node = node_id{4}; }) == "not_member");
  CHECK(reason_if([](auto& h) { h.storage = 34; }) == "lost_data");
  CHECK(reason_if([](auto& h) { h.address = "h:4"; }) == "clone");
  CHECK(table.address_of(three) == "h:3");
}

TEST_CASE("a rejection is reported until the same process is accepted, or for 10 s") {
  auto table = table_of_three();
  const groups::peer_table::clock::time_point start{1h};
  table.note({three, "h:3", false, rejection_reason::lost_data, "wiped"}, start);
  table.note({three, "h:4", false, rejection_reason::clone, "cloned"}, start);
  REQUIRE_FALSE(table.admit(hello_of_three(), start));
  const auto left = table.rejections(start);
  REQUIRE(left.size() == 1);
  CHECK(left.front().reason == rejection_reason::clone);
  CHECK(table.rejections(start + 11s).empty());
}

TEST_CASE("a rejection for membership is no longer reported once the node has been added") {
  auto table = table_of_three();
  REQUIRE_FALSE(table.admit(hello_of_three()));
  for (const auto node : {three, node_id{4}}) {
    const auto rejected = table.admit({node, 44, codec::newest_group_level, {}, "h:4", 1});
    REQUIRE(rejected);
    table.note(*rejected);
  }
  REQUIRE(table.rejections().size() == 2);
  table.learn_of({{node_id{4}, "h:4", 1000}});
  const auto left = table.rejections();
  REQUIRE(left.size() == 1);
  CHECK(left.front().reason == rejection_reason::lost_data);
  table.learn_of({{three, "h:3", 1000}});
  CHECK(table.rejections().empty());
}

TEST_CASE("Raft messages pass only from an accepted process, and only within one founding") {
  auto table = table_of_three();
  const auto now = groups::peer_table::clock::now();
  codec::hello from;
  from.node = three;
  from.address = "h:3";
  const auto passing = [&] {
    std::vector<codec::group_message> messages{{group_id{7}, {}}, {group_id{8}, {}}};
    table.filter(from, messages);
    return messages.size();
  };
  REQUIRE_FALSE(table.admit(hello_of_three(), now));
  CHECK(passing() == 0);
  table.reached(two, groups::reach::unreachable);
  table.receive({three, "h:3"}, 0, now);
  CHECK(table.settle(now) == std::vector{three});
  CHECK(passing() == 2);
  table.set_other_foundings(three, {group_id{7}});
  CHECK(passing() == 1);
}

TEST_CASE("a peer below the floor is rejected before any group has a level, and is not recorded") {
  auto table = table_of_three();
  CHECK(table.agreed() == codec::oldest_live_level);
  auto hello = hello_of_three();
  hello.level = GENERATE(group_level::level_0, group_level::level_6);
  hello.address = "h:4";
  const auto rejected = table.admit(hello);
  REQUIRE(rejected);
  CHECK(rejected->reason == rejection_reason::old_level);
  // A node adopts the level that follows these words.
  CHECK_THAT(rejected->message, !Catch::Contains("the cluster uses feature level"));
  CHECK(table.remembered().at(three).birth == 0);
  CHECK(table.address_of(three) == "h:3");
  hello.level = codec::oldest_live_level;
  CHECK_FALSE(table.admit(hello));
}

TEST_CASE("the common level is the lowest of all nodes, and the floor while one is disconnected") {
  constexpr auto oldest = codec::oldest_live_level;
  constexpr auto newest = codec::newest_group_level;
  auto table = table_of_three();
  table.connected(two, newest);
  CHECK(table.common_level(newest) == oldest);
  table.connected(three, oldest);
  CHECK(table.common_level(newest) == oldest);
  table.connected(three, newest);
  CHECK(table.common_level(newest) == newest);
  CHECK(table.common_level(oldest) == oldest);
  table.disconnected(two);
  CHECK(table.common_level(newest) == oldest);
}

}  // namespace peer_table_test
