// The replicas and zones of a kind: what the directory accepts, and what the planner does.
#include <catch2/catch.hpp>

#include "tests/cluster/placement/fixture.hpp"

namespace troupe::placement::testing::kind_layout_test {
namespace {

constexpr group_id tenant{100};

/// Nodes 1 and 2 are in zone a, 3 and 4 in b, 5 and 6 in c.
struct with_tenant : fixture {
  explicit with_tenant(const node_list& voters) : fixture("aabbcc") {
    given(create_app{"shop", 1, {}});
    given(create_group{"shop:a", {tenant, voters}});
    converge(tenant);
  }
  void place(const kind_layout& layout) { given(place_kind{"shop", layout}); }
  /// Carries out the planner's moves, and returns the voters.
  node_list settle() {
    for (int round = 0; round < 10; ++round) {
      const auto next = planned();
      for (const auto& asked : next.moves) given(asked);
      converge(tenant);
    }
    CHECK(planned().moves.empty());
    return group(tenant).desired.voters;
  }
  [[nodiscard]] voter_lists new_voters() const {
    return place_new_groups(state, reports(), state.apps.at("shop"), 8, now_ms);
  }
};

}  // namespace

TEST_CASE("a layout needs placement and a kind, and ends with its kind") {
  CHECK(fixture("abc", false).submit(place_kind{"shop", {5}}) ==
        rejection_code::placement_disabled);
  with_tenant f(ids({1, 3, 5}));
  CHECK(f.submit(place_kind{"bank", {5}}) == rejection_code::unknown_app);
  CHECK(f.submit(place_kind{"shop", {4}}) == rejection_code::invalid_argument);
  CHECK(f.submit(place_kind{"shop", {3, {"b", "a"}}}) == rejection_code::invalid_argument);
  f.place({5});
  f.place({});
  CHECK(f.state.layouts.empty());
  f.place({5});
  for (std::uint64_t node = 1; node <= 6; ++node) f.given(set_down{node_id{node}});
  f.given(remove_app{"shop"});
  CHECK(f.state.layouts.empty());
}

TEST_CASE("no command puts a replica where the layout forbids one") {
  with_tenant f(ids({1, 3, 5}));
  const auto layout = GENERATE(kind_layout{0, {"a", "c"}}, kind_layout{.one_per_zone = true});
  f.place(layout);
  const auto voters = ids({3, 4, 5});
  CHECK(f.submit(create_group{"shop:b", {group_id{101}, voters}}) ==
        rejection_code::target_misplaced);
  CHECK(f.submit(f.move(tenant, voters)) == rejection_code::target_misplaced);
  f.given(set_paused{true});
  CHECK(f.submit(recreate_shard{tenant, {group_id{101}, voters}}) ==
        rejection_code::target_misplaced);
}

TEST_CASE("a group moves into its kind's zones without a cooldown, also while a node is down") {
  with_tenant f(ids({1, 2, 3}));
  f.place({0, {"b", "c"}});
  f.given(set_down{node_id{4}});
  CHECK(f.settle() == ids({3, 5, 6}));
  CHECK(f.new_voters().value() == std::vector(8, ids({3, 5, 6})));
}

TEST_CASE("a kind has its own number of replicas") {
  with_tenant f(ids({1, 3, 5}));
  f.place({5});
  CHECK(f.settle().size() == 5);
  CHECK(f.new_voters().value().front().size() == 5);
}

TEST_CASE("a repair waits and says why, rather than break the layout") {
  with_tenant f(ids({1, 3, 5}));
  const bool is_one_per_zone = GENERATE(false, true);
  f.place(is_one_per_zone ? kind_layout{.one_per_zone = true} : kind_layout{0, {"a", "b"}});
  if (!is_one_per_zone) f.settle();
  f.lose(1);
  f.lose(2);
  f.given(registration(7, is_one_per_zone ? 'b' : 'c'));
  const auto before = f.group(tenant).desired.voters;
  auto reports = f.reports();
  reports.groups[tenant] = {node_id{3}, 1'000, raft::make_configuration(before), ids({3})};
  const auto plan = make_plan(f.state, reports, f.now_ms);
  for (const auto& asked : plan.moves) {
    CHECK_FALSE(has(asked.voters, node_id{7}));
    f.given(asked);
  }
  CHECK(waits_for(make_plan(f.state, reports, f.now_ms).waits, wait_reason::no_node_in_zones));

  f.lose(3);
  f.lose(4);
  f.given(set_down{node_id{7}});
  CHECK_FALSE(f.new_voters());
}

TEST_CASE("a learner outside the zones is dropped although a voter has nowhere to go") {
  fixture f("aabb");
  const auto peers = raft::make_configuration(ids({1, 2, 3}), ids({4}));
  f.given(adopt_group{tenant, "shop:a", peers, app_record{"shop", 0, 1}});
  f.state.groups.at(tenant).desired = peers;  // as before placement was enabled
  f.given(place_kind{"shop", {0, {"a"}}});
  f.given(f.planned().moves.at(0));
  CHECK(f.group(tenant).desired == raft::make_configuration(ids({1, 2, 3})));
  CHECK(waits_for(f.planned().waits, wait_reason::no_node_in_zones));
}

}  // namespace troupe::placement::testing::kind_layout_test
