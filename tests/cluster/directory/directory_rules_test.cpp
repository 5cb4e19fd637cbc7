// The rules by which the directory follows the ordinary groups, and who may add nodes.
#include <catch2/catch.hpp>

#include "cluster/directory/following_rules.hpp"
#include "cluster/directory/record_rules.hpp"
#include "cluster/placement/directory/apply.hpp"
#include "cluster/placement/planner/node_checks.hpp"
#include "groups/peers/peer_table.hpp"

namespace directory_rules_test {

using namespace troupe;
using placement::directory_group;
using raft::change_kind;
using raft::group_id;
using raft::node_id;

namespace {

using numbers = std::vector<std::uint64_t>;
using changes = std::vector<codec::wanted_change>;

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

groups::following_step step(const raft::configuration& wanted, const raft::configuration& now,
                            const numbers& connected, const numbers& caught_up) {
  raft::core_status leader;
  leader.peers = now;
  leader.commit = raft::log_index{100};
  for (const auto id : ids(caught_up)) {
    auto& progress = leader.progress.emplace_back();
    progress.id = id;
    progress.match = leader.commit;
  }
  return groups::next_following_step(wanted, leader, ids(connected), 10);
}

/// A directory whose leader applies its corrections until none is left.
struct corrected {
  placement::directory state;
  std::map<group_id, raft::configuration> configurations;
  std::map<group_id, std::string> plain{{directory_group, "cluster:directory"}, {orders, "orders"}};
  numbers unreachable;
  bool is_founded = true;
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
                                       [this](group_id) { return is_founded; }, ids(unreachable)};
    for (int round = 0; round < 10; ++round) {
      for (const auto& each : groups::corrections(state, actual, 1)) apply(each);
    }
    REQUIRE(groups::corrections(state, actual, 1).empty());
  }
};

}  // namespace

TEST_CASE("the directory takes the reference group's voters, and all other nodes as learners") {
  CHECK(groups::followed_members(peers({1, 2}, {3}), ids({1, 4})) == peers({1, 2}, {3, 4}));
  auto joint = peers({3, 4});
  joint.outgoing = ids({1, 2});
  CHECK(groups::followed_members(joint, {}) == peers({1, 2}, {3, 4}));
}

TEST_CASE("the reference group changes its voters only after the directory") {
  const auto may_swap = [](const raft::configuration& directory, const numbers& unreachable) {
    return groups::may_change_voters(ids({1, 2, 3}), ids({1, 2, 4}), directory, ids(unreachable));
  };
  CHECK(may_swap(peers({1, 2, 4}, {3}), {}));
  CHECK_FALSE(may_swap(peers({1, 2, 3, 4}), {3}));
  CHECK_FALSE(may_swap(peers({1, 2}, {3, 4}), {}));
  auto joint = peers({1, 2, 4});
  joint.outgoing = ids({1, 2});
  CHECK_FALSE(may_swap(joint, {}));
  CHECK_FALSE(may_swap({}, {}));
  CHECK_FALSE(may_swap(peers({1, 2, 4}, {3}), {2, 4}));  // the new voters have no majority
  // Waiting would not help.
  CHECK(may_swap(peers({1, 2}, {3, 4}), {4}));
  CHECK(may_swap(peers({1, 3}, {2, 4}), {3}));
}

TEST_CASE("the directory takes announced voters only while they are members of the reference") {
  CHECK(groups::followed_members(peers({1}, {2}), {}, ids({1, 2})) == peers({1, 2}));
  CHECK(groups::followed_members(peers({1}), ids({1, 2}), ids({1, 2})) == peers({1}, {2}));
}

TEST_CASE("an announced change of voters ends when it expires or the voters change") {
  groups::peer_table table({}, {});
  const groups::peer_table::clock::time_point now;
  const auto later = now + std::chrono::seconds{1};
  table.announce({ids({1}), ids({1, 2}), later});
  CHECK(table.voters_after(ids({1}), now) == ids({1, 2}));
  CHECK(table.voters_after(ids({1}), later) == ids({1}));
  CHECK(table.voters_after(ids({3}), now) == ids({3}));
}

TEST_CASE("a new voter of the directory catches up as a learner first") {
  const auto wanted = peers({1, 2, 4});
  CHECK(step(wanted, peers({1, 2, 3}), {1, 2, 3, 4}, {}).change.changes ==
        changes{{change_kind::add_learner, node_id{4}, {}}});
  const auto waiting = step(wanted, peers({1, 2, 3}, {4}), {1, 2, 3, 4}, {1, 2, 3});
  CHECK_FALSE(waiting.is_done);
  CHECK(waiting.change.changes.empty());
  CHECK(step(wanted, peers({1, 2, 3}, {4}), {1, 2, 3, 4}, {4}).change.changes ==
        changes{{change_kind::add_voter, node_id{4}, {}}, {change_kind::remove, node_id{3}, {}}});
  CHECK(step(wanted, wanted, {1, 2, 4}, {}).is_done);
}

TEST_CASE("a new voter that is down does not keep a removed node in the directory") {
  const auto wanted = peers({1, 2, 4});
  CHECK(step(wanted, peers({1, 2, 3}, {4}), {1, 2}, {}).change.changes ==
        changes{{change_kind::remove, node_id{3}, {}}});
  CHECK(step(wanted, peers({1, 2}, {4}), {1, 2}, {}).is_done);
  const auto stuck = step(peers({4}), peers({1}, {4}), {1}, {});
  CHECK(stuck.is_done);
  CHECK(stuck.change.changes.empty());
}

TEST_CASE("a voter that died before it registered does not keep groups from being adopted") {
  corrected c;
  c.settle();
  CHECK(c.state.groups.empty());
  c.unreachable = {3};
  c.settle();
  CHECK_FALSE(c.state.nodes.at(node_id{3}).has_registered());
  CHECK(c.state.groups.at(orders).desired == peers({1, 2, 3}));
}

TEST_CASE("records follow the groups only while placement is disabled") {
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

TEST_CASE("an outdated shard neither revives nor drops a node, unless placement is disabled") {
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

TEST_CASE("the shards get the members of a plain reference group, but not those of a restore") {
  placement::directory state;
  for (const auto id : ids({1, 2, 3})) state.nodes[id].id = id;
  state.groups[orders].id = orders;
  state.groups[shard].app = "shop";
  const auto recorded = [&](group_id reference, const raft::configuration& of_reference) {
    return groups::members_to_record(state, reference, of_reference);
  };
  CHECK(recorded(orders, peers({1, 2}, {3, 4})) == peers({1, 2}, {3}));
  CHECK_FALSE(recorded(orders, peers({1, 2, 4})));  // node 4 has not registered
  CHECK_FALSE(recorded(shard, peers({1, 2})));

  state.members = peers({1, 2, 3});
  CHECK_FALSE(recorded(orders, peers({1, 2, 3})));
  CHECK_FALSE(recorded(orders, peers({1}, {2, 3})));
  CHECK(recorded(orders, peers({1})) == peers({1}));  // as after a rescue
  state.members = peers({1, 2}, {3});
  CHECK(recorded(orders, peers({1}, {2, 3})) == peers({1}, {2, 3}));
  CHECK_FALSE(recorded(shard, peers({1, 2})));
  state.groups.erase(orders);
  CHECK(recorded(shard, peers({1, 2})) == raft::configuration{});
}

}  // namespace directory_rules_test
