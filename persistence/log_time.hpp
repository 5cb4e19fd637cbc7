// log_time: a group's time, derived from the timestamps that its leaders put in the log, and so
// equal on every replica. Pure; independent of clocks and of what the time is used for.
//
// With `greatest_stamp`, one clock that is ahead advances the group's time permanently: a one-hour
// lifetime expires at once, and then nothing expires until the other clocks catch up. `measured`
// time advances only by the difference between two timestamps of the same leader, which come from a
// monotonic clock. The gap between one leader's last timestamp and the next leader's first is not
// counted, so lifetimes get slightly longer, never shorter.
#pragma once

#include <algorithm>
#include <cstdint>

#include "raft/types.hpp"

namespace troupe::persistence {

/// Replicas must agree on it: a group starts with the first, and may switch to the second.
enum class time_rule : std::uint8_t { greatest_stamp, measured };

struct log_time {
  std::uint64_t now_ms = 0;
  raft::term term;             ///< measured time: of the newest stamp
  std::uint64_t stamp_ms = 0;  ///< measured time: the newest stamp
  friend bool operator==(const log_time&, const log_time&) = default;
};

/// After the entry of `term` that is stamped with `stamp_ms`.
constexpr log_time advanced(log_time t, time_rule rule, raft::term term, std::uint64_t stamp_ms) {
  if (rule == time_rule::greatest_stamp) {
    t.now_ms = std::max(t.now_ms, stamp_ms);
    return t;
  }
  const bool is_comparable = term == t.term && stamp_ms > t.stamp_ms;
  const auto passed_ms = is_comparable ? stamp_ms - t.stamp_ms : 0;
  t.now_ms += std::min(passed_ms, UINT64_MAX - t.now_ms);
  if (is_comparable || term != t.term) t.stamp_ms = stamp_ms;
  t.term = term;
  return t;
}

/// A leader's timestamps: the wall-clock time at the start of its term, plus the monotonic time
/// elapsed since.
class leader_clock {
 public:
  constexpr std::uint64_t stamp(raft::term term, std::uint64_t steady_ms,
                                std::uint64_t time_of_day_ms) {
    if (term != term_) {
      term_ = term;
      began_ms_ = steady_ms;
      time_of_day_ms_ = time_of_day_ms;
    }
    return time_of_day_ms_ + (steady_ms - began_ms_);
  }

 private:
  raft::term term_;
  std::uint64_t began_ms_ = 0;
  std::uint64_t time_of_day_ms_ = 0;
};

}  // namespace troupe::persistence
