// Real processes of the shop, as a user's test sees them. SHOP_PROGRAM is its path.
#include <catch2/catch.hpp>

#include "examples/shop/shop.hpp"
#include "troupe/testing.hpp"

namespace troupe::durable::scenarios {

TEST_CASE("real processes serve through a partition, a kill and a rolling upgrade") {
  troupe::testing::processes real(SHOP_PROGRAM, "shop", {.nodes = 3});
  const call_options one_minute{.timeout = 1min};
  const auto nuts = real.ref<stock>("nut");
  REQUIRE(real.call(nuts, restock{1}, one_minute));

  const int first = real.leader();
  real.isolate(first);
  REQUIRE(real.run_until([&] { return real.leader() != first; }, 1min));
  real.heal();
  REQUIRE(real.call(nuts, restock{2}, one_minute));

  // The others are a majority only if the partition has ended.
  real.kill(first % 3 + 1);
  REQUIRE(real.call(real.ref<order>("o-1"), place{"nut", 1}, one_minute));
  real.heal();
  real.rolling_upgrade(SHOP_PROGRAM);

  REQUIRE(real.call(real.ref<order>("o-1"), pay{}, one_minute));
  REQUIRE(real.drain());
  CHECK(*real.call(nuts, show{}, one_minute) == 2);
  CHECK_THAT(real.output(1) + real.output(2) + real.output(3), Catch::Contains("receipt o-1"));
}

TEST_CASE("a cluster of processes says why it cannot start") {
  using Catch::Contains;
  using troupe::testing::processes;
  CHECK_THROWS_WITH(processes("./no-such-program", "shop"), Contains("./no-such-program"));
  CHECK_THROWS_WITH(processes(SHOP_PROGRAM, "shop", {.nodes = 1, .flags = {"--threads", "many"}}),
                    Contains("exited with code 2") && Contains("--threads"));
  CHECK_THROWS_WITH(processes(SHOP_PROGRAM, "bank", {.nodes = 1}), Contains("named bank"));
}

}  // namespace troupe::durable::scenarios
