// cluster_time: the time of day on which nodes agree: the clock that is ahead leads. Clients drop a
// list that is stamped earlier than the one they have, so a client that changes nodes would be deaf
// until the other clock had caught up. Told the time; knows nothing of who says what.
//
// The wall clock is read once: a jump of it changes nothing here. Read by any thread, told by one.
#pragma once

#include <atomic>
#include <cstdint>

namespace troupe::naming {

class cluster_time {
 public:
  /// `steady_ms` only rises, from any beginning.
  cluster_time(std::uint64_t wall_ms, std::uint64_t steady_ms)
      : wall_ms_(wall_ms), steady_ms_(steady_ms) {}

  [[nodiscard]] std::uint64_t at(std::uint64_t steady_ms) const {
    return wall_ms_ + (steady_ms - steady_ms_) + lead_ms_;
  }
  /// By how much the greatest clock is ahead of the own one.
  [[nodiscard]] std::uint64_t lead_ms() const { return lead_ms_; }

  /// Another node showed `time_ms` a moment ago. Returns by how much it is ahead of what was known.
  std::uint64_t hear(std::uint64_t time_ms, std::uint64_t steady_ms) {
    const auto now = at(steady_ms);
    const auto ahead = time_ms > now ? time_ms - now : 0;
    lead_ms_ += ahead;
    return ahead;
  }

 private:
  const std::uint64_t wall_ms_;
  const std::uint64_t steady_ms_;
  std::atomic<std::uint64_t> lead_ms_{0};
};

}  // namespace troupe::naming
