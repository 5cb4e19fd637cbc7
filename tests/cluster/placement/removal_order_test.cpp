// How the directory orders the removals of kinds' groups and their creations, for channels.
#include <catch2/catch.hpp>

#include "cluster/placement/format/rows.hpp"
#include "raft/rescue.hpp"
#include "tests/cluster/placement/fixture.hpp"

namespace troupe::placement::testing::removal_order_test {
namespace {

constexpr group_id first{100};
constexpr group_id second{101};

struct after_removal : fixture {
  after_removal() : fixture("abc") {
    given(create_app{"shop", 1, {}});
    run(create_group{"shop:a", {first, ids({1, 2, 3})}});
    CHECK(group(first).removal_before == 0);
    index = 49;
    run(remove_group{first});
  }

  /// At level 8, and through the rows.
  void run(const command& asked) {
    auto loaded = state;
    REQUIRE(apply(state, {.position = {term, raft::log_index{++index}}, .orders_removals = true},
                  asked));
    for (const auto& key : keys_in_scope(loaded, asked)) {
      const auto row = row_at(state, key);
      if (row) REQUIRE(load_row(loaded, key, *row));
      if (!row) unload_row(loaded, key);
    }
    REQUIRE(loaded == state);
  }

  raft::term term{1};
};

}  // namespace

TEST_CASE("a kind's group records the last removal before it, from level 8", "[channels]") {
  after_removal f;
  CHECK(f.state.last_removal() == 50);
  f.given(create_group{"shop:old", {group_id{7}, ids({1, 2, 3})}});
  CHECK(f.group(group_id{7}).removal_before == 0);
  f.run(create_group{"fixed", {group_id{8}, ids({1, 2, 3})}});
  CHECK(f.group(group_id{8}).removal_before == 0);

  const bool is_restored = GENERATE(false, true);
  f.run(create_group{"shop:b", {second, ids({1, 2, 3})}, is_restored});
  const auto key = std::string("p\0\0\0\0\0\0\0\x65", 9);
  CHECK(row_at(f.state, key)
            .value()
            .ends_with(std::string("\x01\x92\0\0\x32", 5) + (is_restored ? "\xc3" : "\xc2")));
  f.run(report_started{second, {raft::term{1}, raft::log_index{2}}});
  CHECK(f.group(second).removal_before == 50);
}

TEST_CASE("after a rescue, a recreated group keeps its place and an adopted one comes last",
          "[channels]") {
  after_removal f;
  f.run(create_group{"shop:b", {second, ids({1, 2, 3})}});
  f.term = raft::term{1 + raft::rescue_term_leap};
  f.index = 1'000;
  f.run(reset_after_rescue{});
  f.run(adopt_group{group_id{9}, "shop:c", raft::make_configuration(ids({1})), {{"shop", 0, 1}}});
  CHECK(f.state.last_removal() == 1'002);
  CHECK(f.group(group_id{9}).removal_before == 1'002);
  f.run(recreate_shard{second, {group_id{102}, ids({1, 2, 3})}});
  CHECK(f.group(group_id{102}).removal_before == 50);
}

TEST_CASE("the removal of a whole kind counts as a removal", "[channels]") {
  after_removal f;
  f.run(create_group{"shop:b", {second, ids({1, 2, 3})}});
  for (auto& [id, node] : f.state.nodes) node.description.supported.clear();
  f.run(remove_app{"shop"});
  CHECK(f.state.last_removal() == f.index);
}

}  // namespace troupe::placement::testing::removal_order_test
