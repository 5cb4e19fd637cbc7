// Reads that a flood of callers shares. The test plays the group and the timer.
#include "cluster/directory/shared_reads.hpp"

#include <catch2/catch.hpp>

namespace shared_reads_test {

using namespace troupe;
using namespace std::chrono_literals;
using groups::shared_reads;

struct rig {
  void ask(std::size_t callers, std::chrono::milliseconds timeout) {
    for (std::size_t i = 0; i < callers; ++i) {
      reads->read(timeout, [this](const result&) { ++answered; });
    }
  }

  std::vector<std::pair<std::chrono::milliseconds, completion>> sent;
  std::vector<std::function<void()>> paused;
  std::size_t answered = 0;
  std::shared_ptr<shared_reads> reads = std::make_shared<shared_reads>(
      [this](auto timeout, completion done) { sent.emplace_back(timeout, std::move(done)); },
      [this](std::function<void()> task) { paused.push_back(std::move(task)); });
};

TEST_CASE("a flood of callers shares reads that begin after their calls") {
  constexpr auto alone = shared_reads::alone_max;
  rig r;
  r.ask(alone + 20'000, 45'050ms);
  r.ask(1, 45'020ms);
  r.ask(1, 250ms);
  REQUIRE(r.sent.size() == alone);
  for (const auto& [timeout, done] : std::exchange(r.sent, {})) done(response{});
  CHECK(r.answered == alone);

  REQUIRE(r.paused.size() == 1);
  r.paused.front()();
  REQUIRE(r.sent.size() == 2);
  CHECK(r.sent[0].first == 250ms);
  CHECK(r.sent[1].first == 45s);
  r.sent[1].second(response{});
  CHECK(r.answered == alone + 20'001);

  r.ask(1, 1s);
  CHECK(r.sent.size() == 3);
}

}  // namespace shared_reads_test
