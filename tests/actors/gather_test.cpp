// When gathered answers are delivered.
#include "actors/gather.hpp"

#include <catch2/catch.hpp>
#include <optional>
#include <thread>
#include <vector>

namespace troupe::actors::gather_test {

TEST_CASE("gather delivers when the last request is answered or dropped") {
  std::vector<std::vector<int>> delivered;
  std::vector<std::function<void(int)>> requests;
  {
    const gather<std::vector<int>> all([&](const auto& found) { delivered.push_back(found); }, {1});
    requests.assign(2, [all](int n) { all.update([n](auto& found) { found.push_back(n); }); });
  }
  requests.back()(2);
  requests.pop_back();
  CHECK(delivered.empty());
  requests.clear();
  CHECK(delivered == std::vector<std::vector<int>>{{1, 2}});
}

TEST_CASE("gather does not wait for a callback that is kept after its call") {
  std::optional<int> sum;
  const std::function<void(int)> kept =
      gather<int>([&](int n) { sum = n; }).callback([](int& total, int n) { total += n; });
  CHECK_FALSE(sum);
  kept(3);
  CHECK(sum == 3);
}

TEST_CASE("gather loses no answer from concurrent threads") {
  std::optional<int> sum;
  std::vector<std::jthread> threads;
  {
    const gather<int> all([&](int n) { sum = n; });
    for (int i = 0; i < 4; ++i) {
      threads.emplace_back([all] {
        for (int n = 0; n < 10'000; ++n) all.update([](int& total) { ++total; });
      });
    }
  }
  threads.clear();
  CHECK(sum == 40'000);
}

}  // namespace troupe::actors::gather_test
