#include "actors/links/memory_budget.hpp"

#include <catch2/catch.hpp>
#include <thread>
#include <vector>

namespace memory_budget_test {

using namespace troupe::actors;

namespace {

constexpr std::uint64_t mib = 1U << 20U;

}  // namespace

TEST_CASE("claims share one budget and release it when destroyed") {
  memory_budget all(16 * mib);
  memory_claim first(&all);
  CHECK(first.grow_to(10 * mib));
  {
    memory_claim second(&all);
    CHECK_FALSE(second.grow_to(5 * mib));
    CHECK(second.bytes() == 0);
    CHECK(second.grow_to(4 * mib));
    CHECK(all.used_bytes() == 14 * mib);
    const auto moved = std::move(second);
    CHECK(all.used_bytes() == 14 * mib);
  }
  CHECK(all.used_bytes() == 10 * mib);
  first = memory_claim(&all);
  CHECK(all.used_bytes() == 0);
}

TEST_CASE("large claims leave capacity for small ones") {
  memory_budget all(16 * mib);
  memory_claim large(&all);
  REQUIRE(large.grow_to(all.claim_bytes_max()));
  CHECK(all.claim_bytes_max() == 14 * mib);
  memory_claim other(&all);
  CHECK_FALSE(other.grow_to(memory_budget::small_bytes_max + 1));
  std::vector<memory_claim> small;
  for (auto used = all.used_bytes(); used < all.bytes_max();
       used += memory_budget::small_bytes_max) {
    REQUIRE(small.emplace_back(&all).grow_to(memory_budget::small_bytes_max));
  }
  CHECK_FALSE(other.grow_to(1));
  small.pop_back();
  CHECK(other.grow_to(1));
}

TEST_CASE("a claim above the maximum is rejected even when the budget is unused") {
  memory_budget all(16 * mib);
  memory_claim large(&all);
  CHECK_FALSE(large.grow_to(all.claim_bytes_max() + 1));
  CHECK(large.grow_to(all.claim_bytes_max()));
  memory_budget tiny(1000);
  memory_claim small(&tiny);
  CHECK(tiny.claim_bytes_max() == 1000);
  CHECK(small.grow_to(1000));
}

TEST_CASE("memory that is already held counts, even beyond the limit") {
  memory_budget all(mib);
  memory_claim held(&all);
  held.hold(2 * mib);
  CHECK(all.used_bytes() == 2 * mib);
  memory_claim next(&all);
  CHECK_FALSE(next.grow_to(1));
  held.hold(mib / 2);
  CHECK(next.grow_to(1));
}

TEST_CASE("a claim without a budget is always granted") {
  memory_claim free;
  CHECK(free.grow_to(1ULL << 60U));
  free.hold(1);
}

TEST_CASE("concurrent claims never exceed the budget and release all of it") {
  memory_budget all(mib);
  std::vector<std::thread> threads;
  threads.reserve(4);
  std::atomic<bool> is_kept = true;
  for (int i = 0; i < 4; ++i) {
    threads.emplace_back([&] {
      for (int n = 0; n < 20'000; ++n) {
        memory_claim one(&all);
        if (one.grow_to(300 << 10U) && all.used_bytes() > all.bytes_max()) is_kept = false;
      }
    });
  }
  for (auto& t : threads) t.join();
  CHECK(is_kept);
  CHECK(all.used_bytes() == 0);
}

}  // namespace memory_budget_test
