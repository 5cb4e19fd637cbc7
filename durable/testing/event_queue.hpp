// event_queue: the virtual time and the random numbers of a simulation. Independent of what the
// events do.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "durable/api/scheduler.hpp"
#include "raft/seed.hpp"

namespace troupe::durable {

class event_queue final : public scheduler {
 public:
  using duration = std::chrono::milliseconds;

  explicit event_queue(std::uint64_t seed) : random_(seed, raft::node_id{101}) {}

  [[nodiscard]] duration now() const override { return now_; }
  /// Events of the same time run in the order in which they were added.
  void after(duration delay, std::function<void()> task) override {
    if (!is_closed_) events_.emplace(now_ + std::max(delay, duration{}), std::move(task));
  }
  std::uint64_t random() override { return random_.draw(); }

  /// From 1 ms to `longest_ms`.
  duration random_delay(std::uint32_t longest_ms) {
    return duration{1 + random_.below(longest_ms)};
  }
  bool one_in(std::uint32_t cases) { return random_.below(cases) == 0; }

  /// Runs the next event. If there is none up to `end`, advances to `end` and returns false.
  bool run_next(duration end) {
    if (events_.empty() || events_.begin()->first > end) {
      now_ = std::max(now_, end);
      return false;
    }
    const auto next = events_.extract(events_.begin());
    now_ = next.key();
    next.mapped()();
    return true;
  }

  /// Drops all events, also later ones, because they may own this queue.
  void close() {
    is_closed_ = true;
    std::exchange(events_, {}).clear();
  }

 private:
  duration now_{};
  std::multimap<duration, std::function<void()>> events_;
  raft::chance random_;
  bool is_closed_ = false;
};

}  // namespace troupe::durable
