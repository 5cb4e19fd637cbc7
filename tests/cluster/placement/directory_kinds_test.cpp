// The groups of kinds in the directory, and what a node does with its replica of a removed one.
#include <catch2/catch.hpp>

#include "cluster/placement/replica_rule.hpp"
#include "raft/rescue.hpp"
#include "tests/cluster/placement/fixture.hpp"

namespace troupe::placement::testing::directory_kinds_test {
namespace {

constexpr group_id first{100};
constexpr group_id second{101};

struct with_kind : fixture {
  with_kind() : fixture("abcd") {
    given(create_app{"shop", 1, {}});
    given(create_group{"shop:a", {first, ids({1, 2, 3})}});
    replica = {group(first).generation, {}, {}, true};
  }
  [[nodiscard]] replica_action next_on(std::uint64_t node, const stored_replica& stored) const {
    return decide_replica(node_id{node}, view_of(state, first, node_id{node}, 100 + node, stored),
                          stored);
  }
  stored_replica replica;
};

}  // namespace

TEST_CASE("a group of a kind needs its kind, a free name and running placement") {
  with_kind f;
  CHECK(f.group(first).app == "shop");
  CHECK(f.submit(create_group{"shop:a", {second, ids({1, 2, 3})}}) == rejection_code::name_in_use);
  CHECK(f.submit(create_group{"bank:a", {second, ids({1, 2, 3})}}) == rejection_code::unknown_app);
  CHECK(f.submit(begin_resharding{"shop", 1, {second}}) == rejection_code::unknown_app);
  f.given(set_paused{true});
  CHECK(f.submit(create_group{"shop:b", {second, ids({1, 2, 3})}}) ==
        rejection_code::placement_paused);
}

TEST_CASE("the directory keeps the first entry that a shard's leader reports") {
  fixture f("abc");
  // Only the row of a kind's group has the term of its creation, which comes before that entry.
  if (GENERATE(true, false)) {
    f.given(create_app{"shop", 1, {}});
    f.given(create_group{"shop:a", {first, ids({1, 2, 3})}});
  } else {
    f.add_shards(ids({1, 2, 3}));
  }
  const auto group = first;
  const raft::log_position entry{raft::term{1}, raft::log_index{2}};
  CHECK(f.submit(report_started{group, {}}) == rejection_code::invalid_argument);
  CHECK(f.submit(report_started{group_id{7}, entry}) == rejection_code::unknown_group);
  f.given(report_started{group, entry});
  f.given(report_started{group, {raft::term{3}, raft::log_index{9}}});
  CHECK(f.group(group).started == entry);
}

TEST_CASE("a removed group's name is free once a majority of its voters has deleted it") {
  with_kind f;
  const create_group again{"shop:a", {second, ids({1, 2, 3})}};
  f.given(remove_group{first});
  CHECK(f.submit(again) == rejection_code::name_in_use);
  f.given(confirm_deletion{first, node_id{4}, {}});  // it was no voter
  f.given(confirm_deletion{first, node_id{1}, {}});
  f.given(confirm_deletion{first, node_id{1}, {}});
  CHECK(f.submit(confirm_deletion{first, node_id{2}, *f.replica.created}) ==
        rejection_code::stale_generation);
  CHECK(f.submit(again) == rejection_code::name_in_use);
  f.given(confirm_deletion{first, node_id{2}, {}});
  CHECK(f.submit(again) == accepted);
}

TEST_CASE("the target of a move must also be out of a removed group's quorum") {
  with_kind f;
  f.converge(first);
  f.given(f.move(first, ids({1, 2, 4})));
  f.given(remove_group{first});
  f.given(confirm_deletion{first, node_id{1}, {}});
  f.given(confirm_deletion{first, node_id{3}, {}});
  CHECK(f.state.closing.contains(first));  // nodes 2 and 4 are a majority of the new voters
  f.given(confirm_deletion{first, node_id{4}, {}});
  CHECK(f.state.closing.empty());
}

TEST_CASE("a cancelled move may have left a removed group with a smaller quorum") {
  fixture f("abcde");
  f.given(create_app{"shop", 1, {}});
  f.given(create_group{"shop:a", {first, ids({1, 2, 3, 4, 5})}});
  f.converge(first);
  f.given(f.move(first, ids({1, 2, 3})));
  f.given(cancel_move{first, f.group(first).generation});
  f.given(remove_group{first});
  for (const auto node : ids({3, 4, 5})) f.given(confirm_deletion{first, node, {}});
  CHECK(f.state.closing.contains(first));  // nodes 1 and 2 are a majority of the move's voters
}

TEST_CASE("removed groups leave nothing in the directory, and a late node still deletes them") {
  with_kind f;
  CHECK(f.next_on(3, f.replica) == replica_action::keep);
  f.given(remove_group{first});
  for (const std::uint64_t node : {1, 2}) {
    CHECK(f.next_on(node, {{}, {}, {}, true}) == replica_action::confirm_deletion);
    f.given(confirm_deletion{first, node_id{node}, {}});
  }
  CHECK(f.state.removed.empty());
  CHECK(f.state.closing.empty());
  CHECK(f.state.last_removals.size() == 1);

  auto stored = f.replica;
  REQUIRE(f.next_on(3, stored) == replica_action::write_tombstone);
  const auto view = view_of(f.state, first, node_id{3}, 103, stored);
  stored.tombstone = tombstone_of(node_id{3}, view, stored);
  CHECK(f.next_on(3, stored) == replica_action::erase_state);
  stored.created.reset();
  CHECK(f.next_on(3, stored) == replica_action::forget);
}

TEST_CASE("a directory that has never had a group does not take it for a removed one") {
  with_kind f;
  f.given(remove_group{first});
  const auto removal = f.state.last_removals.begin()->second;
  const generation later{removal.term, raft::next(removal.index)};
  CHECK_FALSE(f.state.removal_of(second, later));

  // A rescue has lost the creation, and another group is removed afterwards.
  const raft::term rescued{removal.term.value() + raft::rescue_term_leap};
  f.state.last_removals[era_of(rescued)] = {rescued, raft::log_index{1000}};
  CHECK_FALSE(f.state.removal_of(second, later));
  CHECK(f.state.removal_of(first, f.replica.created) == removal);
}

}  // namespace troupe::placement::testing::directory_kinds_test
