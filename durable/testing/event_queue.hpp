// event_queue: the virtual time and the random numbers of a simulation. Independent of what the
// events do.
//
// skip() lets days pass at no cost. The nodes' clocks follow elapsed(), which includes skipped
// time. Heartbeats, latencies and request timeouts follow now(), which does not.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "durable/api/scheduler.hpp"
#include "raft/seed.hpp"

namespace troupe::durable {

/// Names a sequence of random numbers.
struct random_stream {
  /// Node 0 is the test's client.
  static random_stream of_link(int from, int to) { return {1000U + from * 10U + to}; }
  static random_stream of_node(int node) { return {2000U + node}; }
  static random_stream of_driver(std::uint32_t shard) { return {3000U + shard}; }
  static random_stream of_effects() { return {4000}; }

  std::uint32_t id = 0;
};

class event_queue final : public scheduler {
 public:
  using duration = std::chrono::milliseconds;

  /// With `has_streams`, a draw from one stream does not change the numbers of the others.
  /// Otherwise all streams are one.
  event_queue(std::uint64_t seed, bool has_streams)
      : seed_(seed), has_streams_(has_streams), random_(seed, raft::node_id{101}) {}

  [[nodiscard]] duration now() const override { return now_; }
  /// Events of the same time run in the order in which they were added.
  void after(duration delay, std::function<void()> task) override {
    if (!is_closed_) events_.emplace(now_ + std::max(delay, duration{}), std::move(task));
  }

  [[nodiscard]] duration elapsed() const { return now_ + skipped_; }
  void skip(duration time) { skipped_ += time; }
  /// Like after(), but skipped time counts towards the delay.
  void after_elapsed(duration delay, std::function<void()> task) {
    if (!is_closed_) long_events_.emplace(elapsed() + delay, std::move(task));
  }
  /// The time until the first task of after_elapsed().
  [[nodiscard]] std::optional<duration> until_long_event() const {
    if (long_events_.empty()) return std::nullopt;
    return std::max(long_events_.begin()->first - elapsed(), duration{});
  }

  std::uint64_t random() override { return random_.draw(); }
  std::uint64_t random(random_stream from) { return numbers_of(from).draw(); }
  /// From 1 ms to `longest_ms`.
  duration random_delay(random_stream from, std::uint32_t longest_ms) {
    return duration{1 + numbers_of(from).below(longest_ms)};
  }
  bool one_in(random_stream from, std::uint32_t cases) {
    return numbers_of(from).below(cases) == 0;
  }

  /// Runs the next event. If there is none up to `end`, advances to `end` and returns false.
  bool run_next(duration end) {
    auto* first = &events_;
    auto due = events_.empty() ? duration::max() : events_.begin()->first;
    if (const auto delay = until_long_event(); delay && now_ + *delay < due) {
      first = &long_events_;
      due = now_ + *delay;
    }
    if (due > end) {
      now_ = std::max(now_, end);
      return false;
    }
    const auto next = first->extract(first->begin());
    now_ = due;
    next.mapped()();
    return true;
  }

  /// Drops all events, also later ones, because they may own this queue.
  void close() {
    is_closed_ = true;
    std::exchange(events_, {}).clear();
    std::exchange(long_events_, {}).clear();
  }

 private:
  raft::chance& numbers_of(random_stream stream) {
    if (!has_streams_) return random_;
    return streams_.try_emplace(stream.id, seed_, raft::node_id{stream.id}).first->second;
  }

  std::uint64_t seed_;
  bool has_streams_;
  duration now_{};
  duration skipped_{};
  std::multimap<duration, std::function<void()>> events_;       ///< by now()
  std::multimap<duration, std::function<void()>> long_events_;  ///< by elapsed()
  raft::chance random_;
  std::map<std::uint32_t, raft::chance> streams_;
  bool is_closed_ = false;
};

}  // namespace troupe::durable
