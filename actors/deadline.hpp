// deadline: converts a caller's timeout to a point in time, and back to the remaining time that
// requests carry. Accepts any duration. Independent of what is awaited.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <limits>

namespace troupe {

/// Longer timeouts are clamped to this, so that times after a deadline do not overflow.
constexpr std::chrono::milliseconds timeout_max = std::chrono::hours{24 * 365};

constexpr std::chrono::milliseconds bounded(std::chrono::milliseconds timeout) {
  return std::clamp(timeout, std::chrono::milliseconds{0}, timeout_max);
}

template <class Clock, class Duration>
constexpr auto deadline_after(std::chrono::time_point<Clock, Duration> now,
                              std::chrono::milliseconds timeout) {
  return now + bounded(timeout);
}

/// 0 if the deadline has passed; clamped to what the field can hold.
template <class Clock, class Duration>
constexpr std::uint32_t milliseconds_left(std::chrono::time_point<Clock, Duration> now,
                                          std::chrono::time_point<Clock, Duration> deadline) {
  constexpr std::int64_t most = std::numeric_limits<std::uint32_t>::max();
  if (deadline <= now) return 0;
  const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(deadline - now).count();
  return static_cast<std::uint32_t>(std::min<std::int64_t>(left, most));
}

}  // namespace troupe
