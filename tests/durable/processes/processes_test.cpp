// Real processes of the shop, as a user's test sees them. SHOP_PROGRAM is its path, and
// BANK_PROGRAM that of a bank with four shards.
#include <catch2/catch.hpp>

#include "examples/bank/bank.hpp"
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

TEST_CASE("real processes with placed shards serve after the loss of a zone") {
  troupe::testing::processes real(BANK_PROGRAM, "bank", {.nodes = 4, .zones = 3, .replicas = 3});
  const call_options one_minute{.timeout = 1min};
  const auto account = [&](int i) { return real.ref<bank::account>(std::to_string(i)); };
  REQUIRE(real.shards() == 4);
  // Half of the nodes, so no shard would have a majority without placement.
  real.kill_zone(1);
  for (int i = 1; i <= 8; ++i) {
    REQUIRE(real.call(account(i), bank::transfer{"0", i}, one_minute));
    CHECK(real.zone_of(real.leader_of(account(i))) != 1);
  }
  CHECK(real.zone_of(real.leader("bank", 3)) != 1);
  CHECK_THROWS_WITH(real.leader("bank", 4), Catch::Contains("use 0 to 3"));
  REQUIRE(real.drain());
  CHECK(*real.call(account(0), bank::deposit{1}, one_minute) == 37);
}

TEST_CASE("a paused process loses the leadership of any group, and votes again when resumed") {
  troupe::testing::processes real(SHOP_PROGRAM, "shop", {.nodes = 3});
  const int paused = real.leader("nacos_config");
  real.pause(paused);
  const int successor = real.leader("nacos_config");
  CHECK(successor != paused);

  real.resume(paused);
  real.kill(successor);
  CHECK(real.call(real.ref<stock>("nut"), restock{1}, {.timeout = 1min}));
  CHECK_THROWS_WITH(real.pause(successor), Catch::Contains("is down"));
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
