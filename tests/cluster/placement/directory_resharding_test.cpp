// The directory's commands that change an app's shard count.
#include <catch2/catch.hpp>

#include "tests/cluster/placement/fixture.hpp"

namespace troupe::placement::testing {
namespace {

/// `shop` grows from two shards, on nodes 1 to 3 and 2 to 4, to four.
struct growing_app : fixture {
  growing_app() : fixture("aaaa") {
    given(create_app{"shop", 1, {{group_id{10}, ids({1, 2, 3})}, {group_id{11}, ids({2, 3, 4})}}});
    given(begin_resharding{"shop", 7, {group_id{20}, group_id{21}, group_id{22}, group_id{23}}});
    for (const std::uint64_t node : {1, 2, 3}) given(report_of(node));
  }

  static report_built report_of(std::uint64_t node, std::uint64_t hash = 5) {
    const auto low = node == 4 ? 0 : hash;
    const auto high = node == 1 ? 0 : hash;
    return {"shop", 7, node_id{node}, {low, low, high, high}};
  }
  [[nodiscard]] std::uint32_t count() const { return state.apps.at("shop").shard_count; }
};

}  // namespace

TEST_CASE("the last node's report replaces an app's shards, and cannot be cancelled") {
  growing_app f;
  f.given(growing_app::report_of(3));
  CHECK(f.submit(report_built{"shop", 7, node_id{4}, {0, 0, 5, 0}}) ==
        rejection_code::invalid_argument);
  CHECK(f.count() == 2);
  f.given(growing_app::report_of(4));
  CHECK(f.count() == 4);
  CHECK(f.state.removed.size() == 2);
  CHECK(f.state.group_ids.at("shop:1") == group_id{21});
  CHECK(f.group(group_id{21}).desired.voters == ids({1, 2, 3}));
  CHECK(f.group(group_id{22}).desired.voters == ids({2, 3, 4}));
  CHECK(f.group(group_id{22}).initial_voters.empty());
  CHECK(f.submit(cancel_resharding{"shop", 7, ""}) == rejection_code::stale_resharding);
}

TEST_CASE("an app keeps its shards if the new ones are in doubt") {
  growing_app f;
  SECTION("it is cancelled") {
    f.given(cancel_resharding{"shop", 7, "why"});
  }
  SECTION("two nodes' states differ") {
    f.given(growing_app::report_of(4, 6));
  }
  SECTION("the nodes have changed") {
    f.given(registration(5));
  }
  SECTION("the directory was rescued") {
    f.given(reset_after_rescue{});
  }
  SECTION("an old shard was recreated") {
    f.given(set_paused{});
    f.given(recreate_shard{group_id{11}, {group_id{12}, ids({2, 3, 4})}});
  }
  f.submit(growing_app::report_of(4));
  CHECK(f.count() == 2);
  const begin_resharding next{"shop", 8, {group_id{30}}};
  CHECK(f.submit(next) == rejection_code::resharding_in_progress);
  f.given(report_thawed{"shop", 7});
  CHECK(f.submit(begin_resharding{"shop", 7, next.shards}) == rejection_code::stale_resharding);
  CHECK(f.submit(next) == accepted);
  CHECK(f.submit(growing_app::report_of(4)) == rejection_code::stale_resharding);
}

}  // namespace troupe::placement::testing
