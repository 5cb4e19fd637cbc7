#include "cluster/placement/replica_rule.hpp"

#include <catch2/catch.hpp>

#include "tests/cluster/placement/fixture.hpp"

namespace troupe::placement::testing {
namespace {

/// Node 3 and its replica of a new shard on nodes 1 to 3.
struct third_node : fixture {
  third_node() : fixture("aaaa") { given(create_app{"shop", 1, {{shard, ids({1, 2, 3})}}}); }

  [[nodiscard]] group_view view(const directory& seen) const {
    auto read = view_of(seen, shard, self, storage_id);
    read.is_linearizable = is_linearizable;
    return read;
  }
  [[nodiscard]] replica_action next(const directory& seen) const {
    return decide_replica(self, view(seen), stored);
  }
  [[nodiscard]] replica_seed seed() const {
    return seed_of(self, storage_id, group(shard), stored);
  }
  void retire() {
    given(move(shard, ids({1, 2, 4})));
    converge(shard);
  }

  group_id shard{10};
  node_id self{3};
  std::uint64_t storage_id = 103;
  bool is_linearizable = true;
  stored_replica stored;
};

}  // namespace

TEST_CASE("a node creates a replica only after a linearizable read") {
  third_node n;
  CHECK(n.next(n.state) == replica_action::create);
  CHECK(n.seed().initial.voters == ids({1, 2, 3}));
  n.is_linearizable = false;
  CHECK(n.next(n.state) == replica_action::read_directory);
  CHECK(decide_replica(node_id{4}, n.view(n.state), {}) == replica_action::none);
}

TEST_CASE("a new disk creates nothing until it is admitted, and is never an initial voter") {
  third_node n;
  n.storage_id = 999;
  CHECK(n.next(n.state) == replica_action::none);
  CHECK(n.seed().initial.voters.empty());
}

TEST_CASE("a replica stays until its move has converged, and is then deleted in three steps") {
  third_node n;
  n.stored.created = n.seed().created;
  n.given(n.move(n.shard, ids({1, 2, 4})));
  CHECK(n.next(n.state) == replica_action::keep);
  const auto before_order = n.state;
  n.converge(n.shard);
  REQUIRE(n.next(n.state) == replica_action::write_tombstone);
  n.stored.tombstone = tombstone_of(n.self, n.view(n.state), n.stored);
  CHECK(n.next(n.state) == replica_action::erase_state);
  // After a power failure, the node's directory may be older than its tombstone.
  CHECK(n.next(before_order) == replica_action::erase_state);
  n.stored.created.reset();
  CHECK(n.next(n.state) == replica_action::confirm_deletion);
}

TEST_CASE("a tombstone keeps the vote, and at least the term of the converged entry") {
  third_node n;
  n.stored.created = n.seed().created;
  n.retire();
  for (const std::uint64_t term : {6, 7, 8}) {
    n.stored.hard = {raft::term{term}, node_id{2}};
    const auto expected = term < 7 ? raft::hard_state{raft::term{7}, {}} : n.stored.hard;
    CHECK(tombstone_of(n.self, n.view(n.state), n.stored).hard == expected);
  }
}

TEST_CASE("a later replica starts from the tombstone and ignores the old order") {
  third_node n;
  n.stored = {n.seed().created, {raft::term{9}, node_id{1}}, {}};
  const auto before_order = n.state;
  n.retire();
  const auto with_order = n.state;
  n.stored = {{}, {}, tombstone_of(n.self, n.view(n.state), n.stored)};
  CHECK(n.next(before_order) == replica_action::none);
  n.given(confirm_deletion{n.shard, n.self, n.stored.tombstone->order});
  n.given(n.move(n.shard, ids({1, 2, 3})));

  REQUIRE(n.next(n.state) == replica_action::create);
  CHECK(n.seed().initial.voters.empty());
  CHECK(n.seed().hard == raft::hard_state{raft::term{9}, node_id{1}});
  CHECK(n.seed().votes_only_from == raft::log_position{raft::term{7}, raft::log_index{70}});
  n.stored.created = n.seed().created;
  CHECK(n.next(n.state) == replica_action::keep);
  CHECK(n.next(with_order) == replica_action::keep);
}

TEST_CASE("a node that never created its replica still writes a tombstone before it confirms") {
  third_node n;
  n.retire();
  CHECK(n.next(n.state) == replica_action::write_tombstone);
}

TEST_CASE("a replica is deleted for a removed id, and only reported for an unknown one") {
  third_node n;
  n.stored.created = n.seed().created;
  directory rescued;
  CHECK(n.next(rescued) == replica_action::keep_and_report);
  CHECK(decide_replica(node_id{4}, n.view(n.state), n.stored) == replica_action::keep_and_report);
  rescued.removed[n.shard] = {raft::term{2}, raft::log_index{1}};
  CHECK(n.next(rescued) == replica_action::write_tombstone);
}

}  // namespace troupe::placement::testing
