// Reading a group's records from a snapshot, and building a snapshot from records.
#include "persistence/database/snapshot_tables.hpp"

#include <catch2/catch.hpp>

#include "persistence/database/cluster_records.hpp"
#include "tests/persistence/snapshot_fixture.hpp"

namespace troupe::persistence::snapshot_tables_test {

TEST_CASE("snapshot tables: a snapshot made of a state's records gives another store that state") {
  state_fixture from;
  from.apply_up_to(234);
  const auto exported = from.fresh_path();
  from.export_to(exported);
  const auto records = snapshot_records::open(exported);
  REQUIRE(records);

  state_fixture to;
  to.apply_up_to(5);
  // As when a backup is restored: another index, of another term, with other members.
  const raft::snapshot_point point{raft::log_index{9'000}, raft::term{90},
                                   raft::make_configuration({raft::node_id{7}})};
  const auto made_in = to.fresh_path();
  const auto made = snapshot_maker::begin(made_in, state_fixture::group, point);
  REQUIRE(made);
  codec::content_sum sum;
  for (;;) {
    const auto next = (*records)->next();
    REQUIRE(next);
    if (!*next) break;
    sum.add(**next);
    REQUIRE((*made)->put(**next).ok());
  }
  REQUIRE((*made)->finish().ok());
  REQUIRE(to.store->install_snapshot(to.group, made_in).ok());
  to.take_over();
  CHECK(to.state->point() == point);
  CHECK(to.hash() == from.hash());
  CHECK(to.hash() == sum.hash());
  CHECK(to.state->view()->get("sum") == std::to_string(234 * 235 / 2));
  CHECK(to.state->own_view()->get("last") == "234");
  to.reopen();
  CHECK(to.state->point() == point);
}

TEST_CASE("snapshot tables: a state without records makes a valid snapshot") {
  state_fixture to;
  to.apply_up_to(5);
  const auto made_in = to.fresh_path();
  const auto made = snapshot_maker::begin(
      made_in, state_fixture::group,
      {raft::log_index{9}, raft::term{9}, raft::make_configuration({raft::node_id{1}})});
  REQUIRE(made);
  REQUIRE((*made)->finish().ok());
  REQUIRE(to.store->install_snapshot(to.group, made_in).ok());
  to.take_over();
  CHECK_FALSE(to.state->view()->get("sum"));
  CHECK(to.hash() == 0);
}

TEST_CASE("snapshot tables: cluster records are identified by key and group") {
  const auto some = raft::group_id{7};
  CHECK(tells_of_cluster(some, {'o', "level", ""}));
  CHECK(tells_of_cluster(some, {'o', "book", ""}));
  CHECK_FALSE(tells_of_cluster(some, {'o', "st", ""}));
  CHECK_FALSE(tells_of_cluster(some, {'d', "level", ""}));
  CHECK_FALSE(tells_of_cluster(some, {'d', "s1", ""}));
}

}  // namespace troupe::persistence::snapshot_tables_test
