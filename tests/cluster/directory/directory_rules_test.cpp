// The rules by which the directory corrects its records, and who may add nodes.
#include <catch2/catch.hpp>

#include "cluster/directory/record_rules.hpp"
#include "cluster/placement/directory/apply.hpp"
#include "cluster/placement/planner/node_checks.hpp"
#include "groups/peers/peer_table.hpp"

namespace directory_rules_test {

using namespace troupe;
using placement::directory_group;
using raft::group_id;
using raft::node_id;

namespace {

using numbers = std::vector<std::uint64_t>;

constexpr group_id orders{7};
constexpr group_id shard{8};

placement::node_list ids(const numbers& all) {
  return {all.begin(), all.end()};
}

raft::configuration peers(const numbers& voters, const numbers& learners = {}) {
  return raft::make_configuration(ids(voters), ids(learners));
}

placement::node_description with_storage(std::uint64_t storage_id) {
  return {storage_id, {}, 1, {}};
}

/// A directory whose leader applies its corrections until none is left.
struct corrected {
  placement::directory state;
  std::map<group_id, raft::configuration> configurations;
  std::map<group_id, std::string> plain{{directory_group, "cluster:directory"}, {orders, "orders"}};
  numbers unreachable;
  bool is_founded = true;
  bool may_take_over = false;
  std::uint64_t index = 0;

  corrected() {
    configurations[directory_group] = configurations[orders] = peers({1, 2, 3});
    for (const auto id : ids({1, 2})) apply(placement::register_node{id, with_storage(id.value())});
  }
  void apply(const placement::command& asked) {
    const placement::entry_stamp stamp{{raft::term{1}, raft::log_index{++index}}, 0};
    REQUIRE(placement::apply(state, stamp, asked));
  }
  void settle() {
    const groups::actual_groups actual{plain, [this](group_id id) { return configurations[id]; },
                                       [this](group_id) { return is_founded; }, ids(unreachable),
                                       may_take_over};
    for (int round = 0; round < 10; ++round) {
      for (const auto& each : groups::corrections(state, actual, 1)) apply(each);
    }
    REQUIRE(groups::corrections(state, actual, 1).empty());
  }
};

}  // namespace

TEST_CASE("a voter that died before it registered does not keep groups from being adopted") {
  corrected c;
  c.settle();
  CHECK(c.state.groups.empty());
  c.unreachable = {3};
  c.settle();
  CHECK_FALSE(c.state.nodes.at(node_id{3}).has_registered());
  CHECK(c.state.groups.at(orders).desired == peers({1, 2, 3}));
}

TEST_CASE("records follow the groups only until the directory decides the members") {
  corrected c;
  c.unreachable = {3};
  c.settle();
  c.configurations[directory_group] = peers({1, 2});
  SECTION("also those of a group that no longer runs") {
    c.configurations.erase(orders);
    c.plain.erase(orders);
    c.settle();
    CHECK(c.state.groups.at(orders).desired == peers({1, 2}));
    CHECK_FALSE(c.state.nodes.contains(node_id{3}));
    c.is_founded = false;
    c.settle();
    CHECK_FALSE(c.state.groups.contains(orders));
  }
  SECTION("enabled") {
    c.apply(placement::enable_placement{});
    c.apply(placement::set_paused{});
    const auto before = c.state;
    c.settle();
    CHECK(c.state == before);
  }
}

TEST_CASE("the directory takes over by itself only if the fixed groups have its members") {
  corrected c;
  auto with_orders = with_storage(3);
  with_orders.supported["orders"] = {1, 1};
  c.apply(placement::register_node{node_id{3}, with_orders});
  c.settle();
  CHECK_FALSE(c.state.decides_members());
  c.may_take_over = true;
  c.configurations[orders] = peers({1}, {2, 3});  // as during a restore
  c.settle();
  CHECK_FALSE(c.state.decides_members());
  c.configurations[orders] = peers({1, 2, 3});
  c.settle();
  REQUIRE(c.state.decides_members());
  CHECK_FALSE(groups::registration(c.state, node_id{4}, with_storage(4), false));

  const auto before = c.state;
  c.configurations[orders] = peers({1}, {2, 3});
  c.settle();
  CHECK(c.state == before);

  c.apply(placement::assign_roles{{}, {{node_id{2}, placement::member_role::none}}});
  for (const auto id : {directory_group, orders}) {
    c.settle();
    CHECK(c.state.nodes.contains(node_id{2}));
    c.apply(placement::report_converged{id, c.state.groups.at(id).generation, {}});
  }
  c.settle();
  CHECK_FALSE(c.state.nodes.contains(node_id{2}));
}

TEST_CASE("the directory takes over a promotion that only the fixed groups have") {
  corrected c;
  auto with_orders = with_storage(3);
  with_orders.supported["orders"] = {1, 1};
  c.apply(placement::register_node{node_id{3}, with_orders});
  c.may_take_over = true;
  SECTION("a promotion") {
    c.configurations[directory_group] = peers({1}, {2, 3});
    c.settle();
    REQUIRE(c.state.decides_members());
    CHECK(c.state.members == peers({1, 2, 3}));
    CHECK(c.state.groups.at(directory_group).desired == peers({1, 2, 3}));
  }
  SECTION("but not a restore that has yet to give the last vote back") {
    c.configurations[orders] = peers({1, 2}, {3});
    c.settle();
    CHECK_FALSE(c.state.decides_members());
  }
}

TEST_CASE("a fixed group that is first recorded after a removal has yet to lose that voter") {
  corrected c;
  c.configurations[directory_group] = c.configurations[orders] = peers({1, 2});
  c.may_take_over = true;
  c.settle();
  REQUIRE(c.state.decides_members());
  const group_id late{9};
  const bool has_removed_voter = GENERATE(false, true);
  c.plain[late] = "late";
  c.configurations[late] = has_removed_voter ? peers({1, 2, 3}) : peers({1, 2});
  c.settle();
  CHECK(c.state.groups.at(late).desired == peers({1, 2}));
  CHECK(c.state.groups.at(late).is_converged == !has_removed_voter);
}

TEST_CASE("a node that was skipped and has never been seen does not hold the feature level") {
  groups::peer_table table({{node_id{1}, "h:1"}, {node_id{2}, "h:2"}}, {}, node_id{1});
  CHECK(table.common_level(codec::newest_group_level) == codec::oldest_live_level);
  table.set_founding(directory_group, {.start = {}, .is_founded = true});
  CHECK(table.common_level(codec::newest_group_level) == codec::newest_group_level);
  REQUIRE_FALSE(table.meet(node_id{2}, 102, {}));
  CHECK(table.common_level(codec::newest_group_level) == codec::oldest_live_level);
}

TEST_CASE("a processor that no running node has loses only the voter that is given up") {
  corrected c;
  const node_id lost{3};
  auto with_orders = with_storage(3);
  with_orders.supported["orders"] = {1, 1};
  c.apply(placement::register_node{lost, with_orders});
  c.settle();
  for (const auto id : ids({4, 5})) c.apply(placement::register_node{id, with_storage(id.value())});
  c.apply(placement::enable_placement{});
  const bool has_stand_in = GENERATE(false, true);
  if (!has_stand_in) c.plain.erase(orders);
  const auto voters = [&c] {
    c.settle();
    return c.state.groups.at(orders).possible_voters;
  };
  const auto blocks_drain = [&c](node_id id) {
    const auto status = check_drain(c.state, {}, id, 0).value();
    return std::ranges::any_of(status.obstacles, [](const auto& o) { return o.group == orders; });
  };
  c.apply(placement::set_draining{lost});
  CHECK(voters() == ids({1, 2, 3}));
  CHECK(blocks_drain(lost));
  c.apply(placement::set_draining{lost, false});
  c.apply(placement::set_down{lost});
  CHECK(voters() == ids({1, 2, 3}));
  CHECK_FALSE(blocks_drain(lost));
  c.apply(placement::set_paused{});
  c.apply(placement::set_draining{lost});
  CHECK(voters() == ids({1, 2, 3}));
  c.apply(placement::set_paused{false});
  CHECK(voters() == ids({1, 2}));

  // The last copies stay, even if their node is stopped.
  const node_id holder{2};
  c.apply(placement::set_draining{holder});
  CHECK(blocks_drain(holder));
  c.apply(placement::set_down{holder});
  CHECK(blocks_drain(holder));
  CHECK(voters() == ids({1, 2}));
}

TEST_CASE("a move that ended with its processor does not keep a voter that is given up") {
  corrected c;
  c.configurations[directory_group] = c.configurations[orders] = peers({1, 2, 3, 4, 5});
  for (const auto id : ids({3, 4, 5})) {
    c.apply(placement::register_node{id, with_storage(id.value())});
  }
  c.settle();
  c.apply(placement::enable_placement{});
  c.apply(placement::move_group{orders, c.state.groups.at(orders).generation, ids({1, 3, 4})});
  c.apply(placement::set_down{node_id{5}});
  c.apply(placement::set_draining{node_id{5}});
  c.settle();
  CHECK(c.state.groups.at(orders).possible_voters == ids({1, 2, 3, 4}));
}

TEST_CASE("a node that restarts withdraws an app only once its program has finished adding") {
  corrected c;
  const node_id self{1};
  const auto bare = with_storage(1);
  auto full = bare;
  full.supported["shop"] = {1, 2};
  full.shard_counts["shop"] = 4;
  c.apply(groups::registration(c.state, self, full, true).value());
  CHECK_FALSE(groups::registration(c.state, self, full, false));
  CHECK_FALSE(groups::registration(c.state, self, bare, true));
  CHECK(groups::registration(c.state, self, bare, false).value().description == bare);
}

TEST_CASE("with placement enabled a node without a record does not register itself") {
  corrected c;
  CHECK(groups::registration(c.state, node_id{3}, with_storage(3), false));
  c.apply(placement::enable_placement{});
  CHECK_FALSE(groups::registration(c.state, node_id{3}, with_storage(3), false));
}

TEST_CASE("a node beyond the directory's limit does not try to register") {
  corrected c;
  for (std::uint64_t id = 3; id <= placement::nodes_max; ++id) {
    c.apply(groups::registration(c.state, node_id{id}, with_storage(id), false).value());
  }
  CHECK_FALSE(groups::registration(c.state, node_id{99}, with_storage(99), false));
}

TEST_CASE("an outdated shard neither revives nor drops a node once the directory decides") {
  const auto source = GENERATE(groups::node_source::unknown, groups::node_source::all_groups,
                               groups::node_source::directory_only);
  groups::peer_table table({{node_id{1}, "h:1"}, {node_id{2}, "h:2"}, {node_id{3}, "h:3"}}, {});
  table.set_source(source);
  table.set_founding(shard, {.start = {}, .is_shard = true});
  const bool counts = source == groups::node_source::all_groups;

  table.follow(shard, peers({1, 2}));
  table.follow(shard, peers({1}));
  CHECK(table.contains(node_id{2}) != counts);

  table.follow(directory_group, peers({1, 2, 3}));
  table.follow(directory_group, peers({1, 2}));
  REQUIRE_FALSE(table.contains(node_id{3}));
  table.learn_of({{node_id{3}, "h:3", 0}, {node_id{4}, "h:4", 50}}, shard);
  table.follow(shard, peers({1, 3, 4}));
  CHECK(table.contains(node_id{3}) == counts);
  CHECK(table.contains(node_id{4}) == counts);
}

TEST_CASE("with placement enabled a node leaves the peer table with the directory") {
  groups::peer_table table({{node_id{1}, "h:1"}, {node_id{2}, "h:2"}}, {});
  for (const auto group : {directory_group, orders}) table.follow(group, peers({1, 2}));
  table.set_source(groups::node_source::directory_only);
  table.follow(orders, peers({1}));
  CHECK(table.contains(node_id{2}));
  table.follow(orders, peers({1, 2}));
  table.follow(directory_group, peers({1}));
  CHECK_FALSE(table.contains(node_id{2}));
}

TEST_CASE("a group that is ahead of the directory does not drop its new members") {
  groups::peer_table table({{node_id{1}, "h:1"}, {node_id{4}, "h:4"}}, {});
  table.set_source(groups::node_source::directory_only);
  table.follow(directory_group, peers({1}));
  table.follow(orders, peers({1}, {4}));
  table.follow(orders, peers({1, 4}));
  CHECK(table.contains(node_id{4}));
}

}  // namespace directory_rules_test
