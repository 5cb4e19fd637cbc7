#include "durable/host/effect_pool.hpp"

#include <atomic>
#include <catch2/catch.hpp>
#include <latch>

namespace effect_pool_test {

using namespace std::chrono_literals;
using troupe::durable::effect_pool;

TEST_CASE("an effect pool runs all its jobs at once, and reports each late one once") {
  constexpr int slow = 20;
  std::latch started(slow + 1);
  std::latch released(1);
  std::atomic<int> finished = 0;
  effect_pool pool;
  const auto job = [&] {
    started.count_down();
    released.wait();
    ++finished;
  };
  for (std::uint32_t i = 0; i < slow; ++i) pool.run({"report", i % 2, i, 1h}, job);
  pool.run({"mail", 0, 99, 3h}, job);
  started.wait();
  const auto now = effect_pool::clock::now();
  const auto early = pool.overdue(now);
  const auto overdue = pool.overdue(now + 2h);
  const auto late = pool.take_late_jobs(now + 2h);
  const auto again = pool.take_late_jobs(now + 2h);
  released.count_down();
  pool.stop();

  CHECK(finished == slow + 1);
  CHECK(early.empty());
  REQUIRE(overdue.size() == 2);
  CHECK(overdue[0].name == "report");
  CHECK(overdue[0].count == slow / 2);
  CHECK(overdue[0].longest_ms >= 7'200'000);
  REQUIRE(late.size() == 1);
  CHECK(late.at("report").count == slow);
  CHECK(again.empty());
  CHECK(pool.overdue(now + 4h).empty());
}

TEST_CASE("an effect pool reports a late job that has returned since the last check") {
  std::latch started(1);
  effect_pool pool;
  pool.run({"report", 0, 7, -1ms}, [&] { started.count_down(); });
  started.wait();
  pool.stop();
  CHECK(pool.take_late_jobs(effect_pool::clock::now()).at("report").last.id == 7);
}

}  // namespace effect_pool_test
