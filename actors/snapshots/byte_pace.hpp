// byte_pace: spaces out the bytes of several senders, so that together they keep to one rate.
// Thread-safe. Independent of what is sent; time is an input.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <mutex>

namespace troupe::actors {

class byte_pace {
 public:
  using time_point = std::chrono::steady_clock::time_point;

  /// Accounts for bytes that were just sent. Returns when their sender may send again; senders
  /// thereby take turns.
  time_point sent(std::uint64_t bytes, std::uint64_t bytes_per_second, time_point now) {
    const std::scoped_lock lock(guard_);
    free_at_ = std::max(free_at_, now) +
               std::chrono::nanoseconds(bytes * 1'000'000'000 / bytes_per_second);
    return free_at_;
  }

 private:
  std::mutex guard_;
  time_point free_at_{};
};

}  // namespace troupe::actors
