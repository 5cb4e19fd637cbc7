// Row types across upgrades of a simulated cluster, which compares the writes of all replicas.
#include <catch2/catch.hpp>

#include "tests/durable/shard/club_app.hpp"
#include "troupe/testing.hpp"

namespace troupe::durable::club_test {

TEST_CASE("tables that are first written during a rolling upgrade are equal on all replicas") {
  testing::simulation sim(clubs<member<0>>(1), {.seed = GENERATE(1, 2, 3)});
  const auto chess = sim.ref<club<member<0>>>("chess");
  REQUIRE(sim.call(chess, visit{"first"}));  // only a program of version 1 can start the app
  for (int node = 1; node <= 3; ++node) {
    sim.upgrade(node, clubs<extended>(2));
    CHECK(sim.call(chess, visit{std::to_string(node)}).value() == 1);
    CHECK(sim.call(chess, visit{}).value() == node);
    sim.run_for(std::chrono::seconds{5});
  }
  CHECK(sim.call(chess, visit{}).value() == 4);
}

TEST_CASE("the leader records a row type, so that a later version cannot change a default") {
  testing::simulation sim(clubs<member<0>>(1), {.seed = GENERATE(range(1, 11))});
  const auto chess = sim.ref<club<member<0>>>("chess");
  REQUIRE(sim.call(chess, visit{}));
  sim.run_for(std::chrono::seconds{1});  // the driver records the fields after the commit
  sim.rolling_upgrade(clubs<member<50>>(2));
  const auto rejected = sim.call(chess, visit{});
  REQUIRE_FALSE(rejected);
  CHECK_THAT(rejected.error().message, Catch::Contains("the default of field member.credit"));
}

}  // namespace troupe::durable::club_test
