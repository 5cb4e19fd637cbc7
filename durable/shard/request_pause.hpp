// request_pause: how long a part of a driver sends nothing after one of its requests has failed.
// Independent of the requests, and of clocks.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

namespace troupe::durable {

class request_pause {
 public:
  static constexpr std::uint64_t first_ms = 100;  ///< doubles with each failure in a row
  static constexpr std::uint64_t longest_ms = 800;

  void completed(bool has_succeeded) {
    has_failed_ = has_failed_ || !has_succeeded;
    if (has_succeeded) pause_ms_ = 0;
  }

  /// If not, lowers `wake_ms` to the end of the pause.
  [[nodiscard]] bool is_over(std::uint64_t now_ms, std::uint64_t& wake_ms) {
    if (std::exchange(has_failed_, false)) {
      pause_ms_ = std::clamp(2 * pause_ms_, first_ms, longest_ms);
      until_ms_ = now_ms + pause_ms_;
    }
    until_ms_ = std::min(until_ms_, now_ms + longest_ms);  // cluster time may have gone back
    if (now_ms >= until_ms_) return true;
    wake_ms = std::min(wake_ms, until_ms_);
    return false;
  }

 private:
  bool has_failed_ = false;  ///< since the last is_over()
  std::uint64_t pause_ms_ = 0;
  std::uint64_t until_ms_ = 0;
};

}  // namespace troupe::durable
