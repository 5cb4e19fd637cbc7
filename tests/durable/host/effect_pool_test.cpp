#include "durable/host/effect_pool.hpp"

#include <atomic>
#include <catch2/catch.hpp>
#include <latch>

namespace effect_pool_test {

TEST_CASE("an effect pool blocks on all its threads at once, and drops the jobs of one owner") {
  constexpr int threads = 3;
  std::latch started(threads);
  std::latch released(1);
  std::latch last(1);
  std::atomic<int> finished = 0;
  troupe::durable::effect_pool pool(threads);
  for (int i = 0; i < threads; ++i) {
    pool.run([&] {
      started.count_down();
      released.wait();
      ++finished;
    });
  }
  started.wait();
  pool.run([&] { finished += 100; }, &started);
  pool.run([&] { last.count_down(); }, &last);
  pool.clear(&started);
  released.count_down();
  last.wait();
  pool.stop();
  CHECK(finished == threads);
}

}  // namespace effect_pool_test
