// cluster_time: the time of day that the nodes share, which follows the clock that is furthest
// ahead. Clients drop a list with an older timestamp than their current one, so a client that
// switched nodes would otherwise ignore updates until the slower clock caught up. The caller
// supplies all times.
//
// The wall clock is read once, so later jumps have no effect. Any thread may read; one thread
// updates.
#pragma once

#include <atomic>
#include <cstdint>

namespace troupe::naming {

class cluster_time {
 public:
  /// `steady_ms` is monotonic, with any origin.
  cluster_time(std::uint64_t wall_ms, std::uint64_t steady_ms)
      : wall_ms_(wall_ms), steady_ms_(steady_ms) {}

  [[nodiscard]] std::uint64_t at(std::uint64_t steady_ms) const {
    return wall_ms_ + (steady_ms - steady_ms_) + lead_ms_;
  }
  /// How far the fastest clock is ahead of this node's.
  [[nodiscard]] std::uint64_t lead_ms() const { return lead_ms_; }

  /// Takes a time that another node just reported. Returns how far it advanced the shared time.
  std::uint64_t observe(std::uint64_t time_ms, std::uint64_t steady_ms) {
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
