#include <catch2/catch.hpp>

#include "cluster/placement/replica_rule.hpp"
#include "tests/cluster/placement/fixture.hpp"

namespace troupe::placement::testing {

TEST_CASE("a new node becomes a learner of the groups that are on every node") {
  fixture f("aaa");
  f.add_directory_group(ids({1, 2, 3}));
  const auto shard = f.add_shards(ids({1, 2, 3}));
  f.given(registration(4));
  CHECK(f.group(directory_group).desired.learners == ids({4}));
  CHECK_FALSE(f.group(directory_group).is_converged);
  CHECK(f.group(shard).desired.members() == ids({1, 2, 3}));
  CHECK(f.group(shard).is_converged);
}

TEST_CASE("until placement is enabled, shards are on every node and nothing moves") {
  fixture f("aaa", false);
  const auto shard = f.add_shards(ids({1, 2, 3}));
  f.given(registration(4));
  CHECK(f.group(shard).desired.learners == ids({4}));
  CHECK(f.submit(f.move(shard, ids({1, 2, 4}))) == rejection_code::placement_disabled);
  CHECK(f.submit(set_draining{node_id{1}}) == rejection_code::placement_disabled);
  CHECK(f.submit(set_paused{false}) == rejection_code::placement_disabled);
  CHECK(f.submit(remove_node{node_id{4}}) == accepted);
  CHECK(f.group(shard).desired.learners.empty());
}

TEST_CASE("the directory rejects invalid and unknown nodes, and a 26th") {
  fixture f(std::string(25, 'a'));
  auto weightless = registration(1);
  weightless.description.weight = 0;
  CHECK(f.submit(weightless) == rejection_code::invalid_argument);
  CHECK(f.submit(registration(0)) == rejection_code::invalid_argument);
  CHECK(f.submit(registration(26)) == rejection_code::too_many_nodes);
  CHECK(f.submit(registration(25, 'b')) == accepted);
  CHECK(f.submit(remove_node{node_id{26}}) == rejection_code::unknown_node);
  CHECK(f.submit(set_down{node_id{26}}) == rejection_code::unknown_node);
  CHECK(f.submit(set_draining{node_id{26}}) == rejection_code::unknown_node);
}

TEST_CASE("a node is removed, or admitted with a new disk, only once no shard counts on it") {
  auto new_disk = registration(3);
  new_disk.description.storage_id = 999;
  const auto asked = GENERATE_COPY(command{new_disk}, command{remove_node{node_id{3}}});
  fixture f("aaaa");
  const auto shard = f.add_shards(ids({1, 2, 3}));
  CHECK(f.submit(asked) == rejection_code::node_in_use);
  f.given(f.move(shard, ids({1, 2, 4})));
  CHECK(f.submit(asked) == rejection_code::node_in_use);
  f.converge(shard);
  CHECK(f.submit(asked) == accepted);
  CHECK(f.group(shard).retiring.empty());
}

TEST_CASE("a node whose promotion was cancelled is removed only after the group has converged") {
  fixture f("aaaa");
  f.add_directory_group(ids({1, 2, 3}));
  f.given(f.move(directory_group, ids({1, 2, 4})));
  f.given(cancel_move{directory_group, f.group(directory_group).generation});
  CHECK(f.submit(remove_node{node_id{4}}) == rejection_code::node_in_use);
  f.converge(directory_group);
  CHECK(f.submit(remove_node{node_id{4}}) == accepted);
  CHECK_FALSE(f.group(directory_group).counts_on(node_id{4}));
}

TEST_CASE("a node is lost once it has been down for the whole repair delay") {
  fixture f("aaa");
  const auto& node = f.state.nodes.at(node_id{3});
  f.now_ms = minute_ms;
  f.given(set_down{node.id});
  f.now_ms = 2 * minute_ms;
  f.given(set_down{node.id});
  CHECK_FALSE(f.state.is_lost(node, 0));
  CHECK_FALSE(f.state.is_lost(node, 6 * minute_ms - 1));
  CHECK(f.state.is_lost(node, 6 * minute_ms));
  f.given(set_down{node.id, false});
  f.given(set_down{node.id});
  CHECK_FALSE(f.state.is_lost(node, 6 * minute_ms));
}

TEST_CASE("a placeholder's first disk starts from the initial configuration, and no later one") {
  fixture f("aa", false);
  const node_id third{3};
  const register_node placeholder{third, {}};
  f.given(placeholder);
  f.given(create_app{"shop", 1, {{group_id{10}, ids({1, 2, 3})}}});
  const auto starts_initial = [&](std::uint64_t disk) {
    return !seed_of(third, disk, f.group(group_id{10}), {}).initial.voters.empty();
  };
  f.given(registration(3));
  CHECK(starts_initial(103));
  f.given(placeholder);
  CHECK(f.state.nodes.at(third).has_registered());

  SECTION("after a new disk") {
    f.given(register_node{third, {555, "a", 1, {}}});
    CHECK_FALSE(starts_initial(555));
  }
  SECTION("after the node was removed and added again") {
    f.given(adopt_group{group_id{10}, "shop", raft::make_configuration(ids({1, 2})), {}});
    f.given(remove_node{third});
    f.given(placeholder);
    f.given(registration(3));
    CHECK_FALSE(starts_initial(103));
  }
}

}  // namespace troupe::placement::testing
