// bench_app: the durable actors that the benchmarks call. Independent of how they are loaded.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "troupe/actor.hpp"

namespace troupe::bench {

inline const std::string app_name = "bench";

// clang-format off
struct increment { int by = 0;                             TROUPE_FIELDS(increment, by) };
struct forward   { std::string to;                         TROUPE_FIELDS(forward, to) };
struct note      { std::uint64_t number = 0;               TROUPE_FIELDS(note, number) };
struct notes     { std::uint64_t sent = 0, received = 0;   TROUPE_FIELDS(notes, sent, received) };
struct ring      { int number = 0; std::int64_t due_ms = 0; TROUPE_FIELDS(ring, number, due_ms) };
struct arm       { std::vector<ring> timers;               TROUPE_FIELDS(arm, timers) };
struct show      { TROUPE_FIELDS(show) };
// clang-format on

/// Each command returns the number of commands so far.
struct counter {
  std::uint64_t total = 0, sent = 0, received = 0;
  TROUPE_FIELDS(counter, total, sent, received)
  using api = list<increment, forward, show>;
  using internal = list<note>;

  std::uint64_t on(context& /*c*/, increment m) { return total += m.by; }
  std::uint64_t on(context& c, const forward& m) {
    c.send<counter>(m.to, note{++sent});
    return ++total;
  }
  /// A counter has one sender, so a lost, repeated or reordered note becomes a dead letter.
  outcome<void> on(context& /*c*/, note m) {
    if (m.number != ++received) return reject("out of order");
    return {};
  }
  [[nodiscard]] notes on(const context& /*c*/, show /*m*/) const { return {sent, received}; }
};

/// Publishes each timer when it fires.
struct alarm_clock {
  int fired = 0;
  TROUPE_FIELDS(alarm_clock, fired)
  using api = list<arm, show>;
  using internal = list<ring>;
  using event = ring;

  void on(context& c, const arm& m) {
    for (const auto& timer : m.timers) {
      c.set_timer(std::to_string(timer.number), time_point(std::chrono::milliseconds(timer.due_ms)),
                  timer);
    }
  }
  void on(context& c, ring m) {
    ++fired;
    c.publish(m);
  }
  [[nodiscard]] int on(const context& /*c*/, show /*m*/) const { return fired; }
};

}  // namespace troupe::bench
