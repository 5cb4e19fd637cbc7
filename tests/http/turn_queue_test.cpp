// The order in which holders get a turn.
#include "http/wire/turn_queue.hpp"

#include <catch2/catch.hpp>
#include <vector>

namespace troupe::http::turn_queue_test {

TEST_CASE("a tenant does not wait behind one that holds all turns") {
  constexpr std::uint64_t noisy = 1;
  const auto turns = std::make_shared<turn_queue>(4);
  std::vector<turn_queue::turn> held;
  while (auto turn = turns->try_take(noisy)) held.push_back(std::move(turn));
  REQUIRE(held.size() == 4);
  bool is_granted = false;
  turns->wait([&](const turn_queue::turn&) { is_granted = true; }, noisy);

  std::vector<turn_queue::turn> extra;
  for (std::uint64_t quiet = 2; quiet < 6; ++quiet) {
    REQUIRE(extra.emplace_back(turns->try_take(quiet)) != nullptr);
  }
  CHECK(turns->try_take(6) == nullptr);
  extra.clear();
  CHECK_FALSE(is_granted);
  held.pop_back();
  CHECK(is_granted);
}

TEST_CASE("tenants that wait get their turns in rotation") {
  const auto turns = std::make_shared<turn_queue>(1);
  auto held = turns->try_take(1);
  std::vector<std::uint64_t> order;
  for (const std::uint64_t tenant : {1U, 1U, 1U, 2U}) {
    turns->wait([&order, tenant](const turn_queue::turn&) { order.push_back(tenant); }, tenant);
  }
  held = nullptr;
  CHECK(order == std::vector<std::uint64_t>{1, 2, 1, 1});
}

}  // namespace troupe::http::turn_queue_test
