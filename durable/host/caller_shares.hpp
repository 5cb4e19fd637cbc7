// caller_shares: decides whose calls are rejected once a limit that callers share is reached:
// those of the caller that holds the most. Independent of which limit it is, of its size and of the
// node that enforces it, so one rule covers them all. Reads no clock. Not thread-safe.
//
// A limit rejects whichever request comes next. If that request's caller holds less than another,
// a *ceiling* just below the largest share follows. The largest caller then cannot take back the
// places that become free, and the retry finds one. A lone caller never meets a ceiling.
//
// For example, if Ann holds all pending calls, Bo gets `overloaded` until one of Ann's has ended,
// and Bo's retry then finds that place. The ceiling is below the largest share by half the
// difference between the two callers, and further rejections lower it until they are equal.
//
// Waits and connections need no ceiling, because the largest holder can lose one at once. A call
// cannot be cancelled. The rule does not cover pauses, idempotency keys, lanes, or the waiting work
// of one actor or channel, because fewer pending calls would not help there.
//
//   bound   one entry for each caller that holds something
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

#include "actors/fair_shares.hpp"

namespace troupe::durable {

class caller_shares {
 public:
  /// How long a ceiling lasts; longer than the pause between two retries.
  static constexpr std::uint64_t ceiling_ms = 3'000;
  /// How far one rejection lowers the largest share.
  static constexpr std::size_t step_max = 64;

  /// False if the caller is at the ceiling.
  [[nodiscard]] bool try_add(const std::string& caller, std::uint64_t now_ms);
  void remove(const std::string& caller) { held_.remove(caller); }
  /// After remove(), if a shared limit has rejected that call.
  void make_room_for(const std::string& caller, std::uint64_t now_ms);
  [[nodiscard]] std::size_t held_by(const std::string& caller) const {
    return held_.held_by(caller);
  }

 private:
  actors::fair_shares<std::string> held_;
  std::size_t ceiling_ = 0;
  std::uint64_t ceiling_end_ms_ = 0;
};

/// How many calls one caller may have at a shard: as many as the shard completes within delay_max.
/// That keeps the shard busy, and is also how long another caller's first call waits behind them.
class call_window {
 public:
  static constexpr std::size_t size_min = 32;
  static constexpr std::chrono::milliseconds delay_max{500};

  [[nodiscard]] std::size_t size() const { return size_; }
  /// For a call that has returned. While `is_full`, quick calls double the size in each round trip.
  void note_call(std::chrono::nanoseconds delay, bool is_full);

 private:
  std::size_t size_ = size_min;
};

}  // namespace troupe::durable
