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

}  // namespace troupe::actors::blocking_work_test
