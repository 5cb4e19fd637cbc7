#include "actors/thread_load.hpp"

#include <catch2/catch.hpp>
#include <chrono>
#include <future>
#include <thread>

namespace troupe::actors::thread_load_test {

TEST_CASE("a thread's load is higher while it computes than while it sleeps") {
  const auto load_of = [](auto work) {
    return std::async(std::launch::async, [work] {
      thread_load();
      work(std::chrono::steady_clock::now() + std::chrono::milliseconds{200});
      return thread_load();
    });
  };
  auto computing = load_of([](auto end) {
    while (std::chrono::steady_clock::now() < end) {
    }
  });
  auto sleeping = load_of([](auto end) { std::this_thread::sleep_until(end); });
  CHECK(computing.get() > sleeping.get());
}

}  // namespace troupe::actors::thread_load_test
