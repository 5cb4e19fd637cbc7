// seldom: lets one of many pass a minute, for lines of the log that each client could cause. Told
// the time. From any thread.
#pragma once

#include <atomic>
#include <cstdint>

namespace troupe::grpc {

class seldom {
 public:
  /// `time_ms` from any beginning.
  [[nodiscard]] bool passes(std::uint64_t time_ms) {
    auto next = next_ms_.load();
    return time_ms >= next && next_ms_.compare_exchange_strong(next, time_ms + pause_ms);
  }

 private:
  static constexpr std::uint64_t pause_ms = 60'000;
  std::atomic<std::uint64_t> next_ms_{0};
};

}  // namespace troupe::grpc
