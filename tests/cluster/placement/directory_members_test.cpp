// The members that the shards follow before the directory has taken over.
#include <catch2/catch.hpp>

#include "cluster/placement/replica_rule.hpp"
#include "tests/cluster/placement/fixture.hpp"

namespace troupe::placement::testing::directory_members_test {
namespace {

constexpr group_id first{100};
constexpr group_id second{101};

raft::configuration peers(node_list voters, node_list learners = {}) {
  return raft::make_configuration(std::move(voters), std::move(learners));
}

struct with_members : fixture {
  with_members() : fixture("aaaa", false) {
    given(set_members{peers(ids({1, 2, 3}))});
    given(create_app{"shop", 1, {}});
    given(create_group{"shop:a", {first, ids({1, 2, 3})}});
  }
  [[nodiscard]] bool is_following(group_id id) const { return state.is_following(group(id)); }
};

}  // namespace

TEST_CASE("a shard follows each change of the members, and no replica is deleted for it") {
  with_members f;
  CHECK(f.group(first).desired == peers(ids({1, 2, 3})));
  CHECK_FALSE(f.is_following(first));

  f.given(set_members{peers(ids({1, 2}), ids({4}))});
  CHECK(f.group(first).desired == peers(ids({1, 2}), ids({4})));
  CHECK(f.is_following(first));
  CHECK(f.submit(remove_node{node_id{3}}) == rejection_code::node_in_use);
  f.converge(first);
  CHECK(f.group(first).retiring.empty());

  f.given(set_members{peers(ids({1, 2}), ids({4}))});
  f.given(remove_node{node_id{3}});
  f.given(registration(5));
  CHECK_FALSE(f.is_following(first));
}

TEST_CASE("a group whose voters were chosen before a change of the members follows it") {
  with_members f;
  f.given(create_group{"shop:b", {second, ids({1, 2})}});
  CHECK(f.group(second).initial_voters.size() == 2);
  CHECK(f.group(second).desired == peers(ids({1, 2, 3})));
  CHECK(f.is_following(second));
}

TEST_CASE("recording a shard's voters neither starts nor ends its following") {
  with_members f;
  const adopt_group alone{first, "shop:a", peers(ids({1})), {}};
  f.given(alone);
  CHECK(f.group(first).desired == peers(ids({1}), ids({2, 3})));
  CHECK_FALSE(f.is_following(first));

  f.given(set_members{peers(ids({1, 4}))});
  f.given(alone);
  CHECK(f.group(first).desired == peers(ids({1, 4})));
  CHECK(f.is_following(first));
}

TEST_CASE("a node that is not among the members yet has a replica, so a tool can add it first") {
  with_members f;
  auto view = view_of(f.state, first, node_id{4}, 104);
  view.is_linearizable = true;
  CHECK(decide_replica(node_id{4}, view, {}) == replica_action::create);
  CHECK(decide_replica(node_id{4}, view, {f.group(first).generation, {}, {}}) ==
        replica_action::keep);
}

TEST_CASE("a node that is removed from the directory also leaves the members") {
  with_members f;
  f.given(set_members{peers(ids({1, 2, 3}), ids({4}))});
  f.given(remove_node{node_id{4}});
  CHECK(f.state.members == peers(ids({1, 2, 3})));
  CHECK(f.group(first).desired == f.state.members);
}

TEST_CASE("the members must be known nodes with one role each, and end with placement") {
  with_members f;
  CHECK(f.submit(set_members{peers({}, ids({1}))}) == rejection_code::invalid_argument);
  auto twice = raft::make_configuration(ids({1}));
  twice.learners = ids({1});
  CHECK(f.submit(set_members{twice}) == rejection_code::invalid_argument);
  CHECK(f.submit(set_members{peers(ids({1}), ids({9}))}) == rejection_code::unknown_node);
  f.given(enable_placement{});
  CHECK_FALSE(f.state.has_members());
  CHECK(f.submit(set_members{peers(ids({1}))}) == rejection_code::placement_running);
}

}  // namespace troupe::placement::testing::directory_members_test
