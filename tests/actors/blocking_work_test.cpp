// The limits of a pool for blocking jobs, and how it stops.
#include "actors/blocking_work.hpp"

#include <catch2/catch.hpp>
#include <latch>

namespace troupe::actors::blocking_work_test {

TEST_CASE("blocking work limits its threads and jobs, and drops the waiting jobs when it stops") {
  std::latch started(2);
  std::atomic<int> finished = 0;
  blocking_work work(2, 3);
  const auto job = [&] {
    started.count_down();
    while (!work.is_stopped()) std::this_thread::yield();
    ++finished;
  };
  CHECK(work.post(job));
  CHECK(work.post(job));
  CHECK(work.post([&] { finished += 10; }));
  CHECK_FALSE(work.post(job));
  started.wait();
  work.stop();
  CHECK(finished == 2);
  CHECK_FALSE(work.post(job));
}

TEST_CASE("tenants take turns at blocking work, and only the largest is rejected at the limit") {
  constexpr std::uint64_t noisy = 1;
  constexpr std::uint64_t quiet = 2;
  std::latch started(1);
  std::latch released(1);
  std::latch finished(4);
  std::vector<std::uint64_t> order;
  blocking_work work(1, 4);
  const auto post = [&](std::uint64_t tenant) {
    const auto job = [&, tenant] {
      order.push_back(tenant);
      finished.count_down();
    };
    return work.post(job, tenant);
  };
  const auto hold = [&] {
    started.count_down();
    released.wait();
  };
  REQUIRE(work.post(hold, noisy));
  started.wait();
  for (int i = 0; i < 3; ++i) CHECK(post(noisy));
  CHECK_FALSE(post(noisy));
  const bool is_taken = post(quiet);
  released.count_down();
  REQUIRE(is_taken);
  finished.wait();
  CHECK(order == std::vector{quiet, noisy, noisy, noisy});
}

}  // namespace troupe::actors::blocking_work_test
