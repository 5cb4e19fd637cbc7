// suspend_watch: notices that the machine may have been suspended. Reads no clock itself.
//
// The monotonic clock stops during a suspend, and the wall clock does not (clock_gettime(2)). A
// paused virtual machine looks the same once its wall clock is set. So does a wall clock that is
// set forward by mistake: the caller may only distrust what it has measured, and not add the jump.
#pragma once

#include <cstdint>
#include <optional>

namespace troupe::groups {

/// One node's two clocks at one moment.
struct local_time {
  std::uint64_t wall_ms = 0;
  std::uint64_t monotonic_ms = 0;
};

class suspend_watch {
 public:
  explicit suspend_watch(std::int64_t tolerance_ms) : tolerance_ms_(tolerance_ms) {}

  /// Whether the wall clock has gained more than the tolerance since this last returned true.
  [[nodiscard]] bool has_jumped(local_time now) {
    const auto offset_ms = static_cast<std::int64_t>(now.wall_ms - now.monotonic_ms);
    const bool has_gained = offset_ms_ && offset_ms > *offset_ms_ + tolerance_ms_;
    if (has_gained || !offset_ms_ || offset_ms < *offset_ms_) offset_ms_ = offset_ms;
    return has_gained;
  }

 private:
  std::int64_t tolerance_ms_;
  std::optional<std::int64_t> offset_ms_;  ///< the lowest since the last jump
};

}  // namespace troupe::groups
