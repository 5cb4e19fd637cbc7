// The rules of feature level 7 for work on many groups: holds, small moves and the limit.
#include <catch2/catch.hpp>

#include "cluster/placement/directory/move_limits.hpp"
#include "tests/cluster/placement/fixture.hpp"

namespace troupe::placement::testing::directory_holds_test {
namespace {

constexpr group_id first{100};
constexpr group_id second{101};

/// On the nodes 1 to 3 of five, which have the kind `shop`.
struct with_tenants : fixture {
  explicit with_tenants(std::uint64_t count) : fixture("aaaaa") {
    for (std::uint64_t node = 1; node <= 5; ++node) {
      auto with_kind = registration(node);
      with_kind.description.shard_counts["shop"] = 0;
      given(with_kind);
    }
    given(create_app{"shop", 1, {}});
    for (std::uint64_t i = 0; i < count; ++i) {
      given(create_group{"shop:" + std::to_string(i), {group_id{100 + i}, ids({1, 2, 3})}});
      converge(group_id{100 + i});
    }
  }
};

}  // namespace

TEST_CASE("a hold keeps its groups in place, but stops neither sign-ups nor other repairs") {
  with_tenants f(2);
  f.given(hold_groups{{node_id{1}, {first}, 1}});
  f.lose(3);
  const auto plan = f.planned();
  REQUIRE(plan.moves.size() == 1);
  CHECK(plan.moves.front().group == second);
  CHECK(waits_for(plan.waits, wait_reason::being_restored));
  CHECK(f.submit(f.move(first, ids({1, 2, 4}), move_reason::node_lost)) ==
        rejection_code::placement_paused);
  CHECK(f.submit(create_group{"shop:new", {group_id{200}, ids({1, 2, 4})}}) == accepted);

  f.given(hold_groups{{node_id{2}, {}, 1}});
  CHECK(f.state.is_held(first));
  f.given(hold_groups{{node_id{1}, {}, 1}});
  CHECK(f.submit(f.move(first, ids({1, 2, 4}), move_reason::node_lost)) == accepted);
}

TEST_CASE("a hold does not outlast its node, or an operator's resume") {
  with_tenants f(2);
  CHECK(f.submit(hold_groups{{node_id{5}, {second, first}, 1}}) ==
        rejection_code::invalid_argument);
  CHECK(f.submit(hold_groups{{node_id{9}, {first}, 1}}) == rejection_code::unknown_node);
  f.given(hold_groups{{node_id{5}, {first}, 1}});
  f.given(set_paused{false});
  CHECK_FALSE(f.state.is_held(first));

  f.given(hold_groups{{node_id{5}, {first}, 1}});
  CHECK(f.state.must_stay(first, f.now_ms));
  f.lose(5);
  CHECK_FALSE(f.state.must_stay(first, f.now_ms));
  f.given(remove_node{node_id{5}});
  CHECK_FALSE(f.state.is_held(first));
}

TEST_CASE("a restore cannot hold its groups again once a later one has begun") {
  with_tenants f(2);
  const group_hold earlier{node_id{1}, {first}, 1};
  f.given(hold_groups{earlier});
  CHECK_FALSE(f.state.hold.supersedes(earlier));
  CHECK(f.state.hold.supersedes({node_id{2}, {}, 1}));

  f.given(hold_groups{{node_id{2}, {second}, 2}});
  f.given(hold_groups{{node_id{1}, {}, 1}});
  CHECK(f.state.is_held(second));
  f.given(hold_groups{{node_id{2}, {}, 2}});
  f.given(set_paused{false});
  f.given(hold_groups{earlier});
  CHECK(f.state.hold.supersedes(earlier));
  CHECK_FALSE(f.state.is_held(first));
}

TEST_CASE("small groups are repaired many at a time, unless a large one waits") {
  with_tenants f(40);
  f.lose(3);
  auto reports = f.reports();
  CHECK(make_plan(f.state, reports, f.now_ms).moves.size() == 16);  // on two nodes
  reports.small_bytes = 2'000;
  const auto plan = make_plan(f.state, reports, f.now_ms);
  CHECK(plan.moves.size() == 40);

  reports.groups.at(group_id{130}).bytes = 3'000;
  CHECK(make_plan(f.state, reports, f.now_ms).moves.size() == 30);
  for (const auto& move : plan.moves) CHECK(f.submit(move) == accepted);
}

TEST_CASE("the limit on groups is that of the entry's feature level") {
  with_tenants f(2);
  const create_group third{"shop:new", {group_id{200}, ids({1, 2, 3})}};
  CHECK(apply(f.state, {{}, 0, 2}, third).error().code == rejection_code::too_many_groups);
  CHECK(apply(f.state, {{}, 0, 3}, third));
}

}  // namespace troupe::placement::testing::directory_holds_test
