// Shares against models of workers, in virtual time.
#include "durable/workers/sharing/worker_share.hpp"

#include <algorithm>
#include <array>
#include <catch2/catch.hpp>
#include <deque>
#include <vector>

namespace troupe::durable::worker_test {
namespace {

/// A worker that works on its `parallel` oldest steps, and a backlog for it.
struct modelled_backlog {
  struct step {
    int timeouts = 0;
    std::uint64_t worked_ms = 0;
    worker_share::ticket ticket{};
  };
  static constexpr std::uint64_t tick_ms = 100;

  void run(std::size_t count, std::size_t parallel, std::uint64_t step_ms) {
    waiting[0].resize(count);
    while (!waiting[0].empty() || !waiting[1].empty() || !running.empty()) {
      begin_steps();
      now_ms += tick_ms;
      for (std::size_t i = 0; i < std::min(parallel, running.size()); ++i) {
        if (now_ms > hangs_until_ms) running[i].worked_ms += tick_ms;
      }
      std::erase_if(running, [&](const step& one) { return ends(one, step_ms); });
    }
  }
  void begin_steps() {
    for (std::size_t i = 0; i < shares.size(); ++i) {
      shares.at(i).advance(now_ms);
      for (auto& line = waiting.at(i); shares.at(i).places() > 0 && !line.empty();
           line.pop_front()) {
        running.push_back(
            {line.front(), 0,
             shares.at(i).begin(worker_share::run_result_ms, i * timeout_ms, now_ms)});
      }
    }
    most_at_once = std::max(most_at_once, running.size());
    loads.push_back(running.size());
  }
  bool ends(const step& one, std::uint64_t step_ms) {
    const bool is_done = one.worked_ms >= step_ms;
    if (!is_done && now_ms < one.ticket.began_ms + timeout_ms) return false;
    shares.at(one.timeouts == 0 ? 0 : 1)
        .end(one.ticket, is_done ? work_outcome::completed : work_outcome::timed_out, now_ms);
    if (is_done && one.timeouts != 0) shares[0].note_completed_retry(now_ms);
    if (is_done) return true;
    most_timeouts = std::max(most_timeouts, one.timeouts + 1);
    if (most_timeouts < 5) waiting[1].push_back(one.timeouts + 1);
    return true;
  }

  std::uint64_t timeout_ms = 5'000;
  std::uint64_t hangs_until_ms = 0;
  std::uint64_t now_ms = 0;
  std::array<worker_share, 2> shares{worker_share(false), worker_share(true)};
  std::array<std::deque<int>, 2> waiting{};  ///< the timeouts of each step
  std::vector<step> running{};
  std::vector<std::size_t> loads{};  ///< at each tick
  std::size_t most_at_once = 0;
  int most_timeouts = 0;
};

}  // namespace

TEST_CASE("a worker that does one step at a time stays busy, and soon holds at most three") {
  const auto step_ms = GENERATE(100U, 500U, 1'000U, 1'400U);
  modelled_backlog b{.timeout_ms = 60'000};
  b.run(100, 1, step_ms);
  CHECK(b.now_ms / step_ms == 100);
  CHECK(b.most_at_once == worker_share::size_first);
  CHECK(*std::max_element(b.loads.begin() + (std::ssize(b.loads) / 2), b.loads.end()) <= 3);
}

TEST_CASE("a run of many quick steps does not look as if it had queued") {
  worker_share share(false);
  std::vector<worker_share::ticket> runs;
  while (share.places() > 0) runs.push_back(share.begin(worker_share::run_result_ms, 0, 0));
  share.end(runs.front(), work_outcome::completed, 50);
  runs.back().steps = GENERATE(1U, 20U);
  share.end(runs.back(), work_outcome::completed, 1'000);
  CHECK(share.load() + share.places() == (runs.back().steps == 1 ? 15U : 45U));
}

TEST_CASE("a worker that is overloaded before its first result lets no step time out five times") {
  modelled_backlog b;
  b.run(400, GENERATE(1U, 8U), 2'000);
  CHECK(b.most_timeouts > 0);
  CHECK(b.most_timeouts < 5);
}

TEST_CASE("waiting behind retries does not pass for the duration of a step") {
  modelled_backlog b;
  b.run(400, 1, 1'000);
  CHECK(b.most_timeouts > 0);
  CHECK(b.most_at_once == worker_share::size_first);
}

TEST_CASE("ten thousand steps that only wait run at once") {
  modelled_backlog b{.timeout_ms = 60'000};
  b.run(10'000, SIZE_MAX, 6'000);
  CHECK(b.most_at_once == 10'000);
}

TEST_CASE("a share grows again after its work has become slower") {
  modelled_backlog b;
  b.run(10, SIZE_MAX, 100);
  b.run(3'000, SIZE_MAX, 1'000);
  CHECK(b.most_at_once > 1'000);
}

TEST_CASE(
    "after a service has hung, retries run in parallel even if they need most of their time") {
  modelled_backlog b{.hangs_until_ms = 10'000};
  b.run(400, SIZE_MAX, 3'500);
  CHECK(b.now_ms < 60'000);
}

}  // namespace troupe::durable::worker_test
