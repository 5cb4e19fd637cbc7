// log_throttle: allows one event per minute, for log messages that every client could trigger. The
// caller supplies the time. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>

namespace troupe::grpc {

class log_throttle {
 public:
  /// `time_ms` is monotonic, with any origin.
  [[nodiscard]] bool passes(std::uint64_t time_ms) {
    auto next = next_ms_.load();
    return time_ms >= next && next_ms_.compare_exchange_strong(next, time_ms + pause_ms);
  }

 private:
  static constexpr std::uint64_t pause_ms = 60'000;
  std::atomic<std::uint64_t> next_ms_{0};
};

}  // namespace troupe::grpc
