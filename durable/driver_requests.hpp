// driver_requests: what the parts of a driver send, and how long each sends nothing after a
// failure. Independent of what the requests mean, and of clocks.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "actors/links/backoff.hpp"

namespace troupe::durable {

/// Send it to the shard's group, and report its result with completed(), exactly once.
struct driver_request {
  std::uint64_t id = 0;
  bool is_query = false;  ///< a local query is enough; otherwise propose it, with a stamp
  std::string bytes{};
  /// If set, propose it to the leader of this other shard instead, with a timeout.
  std::optional<std::uint32_t> to_shard{};
};

/// Doubles with each failure in a row.
class request_pause {
 public:
  explicit request_pause(actors::backoff_limits limits = {std::chrono::milliseconds{100},
                                                          std::chrono::milliseconds{800}})
      : pauses_(limits) {}

  void completed(bool has_succeeded) {
    has_failed_ = has_failed_ || !has_succeeded;
    if (has_succeeded) pauses_.reset();
  }

  /// If not, lowers `wake_ms` to the end of the pause.
  [[nodiscard]] bool is_over(std::uint64_t now_ms, std::uint64_t& wake_ms) {
    if (std::exchange(has_failed_, false)) {
      pause_ms_ = static_cast<std::uint64_t>(pauses_.next().count());
      until_ms_ = now_ms + pause_ms_;
    }
    until_ms_ = std::min(until_ms_, now_ms + pause_ms_);  // cluster time may have gone back
    if (now_ms >= until_ms_) return true;
    wake_ms = std::min(wake_ms, until_ms_);
    return false;
  }

 private:
  actors::backoff pauses_;
  bool has_failed_ = false;  ///< since the last is_over()
  std::uint64_t pause_ms_ = 0;
  std::uint64_t until_ms_ = 0;
};

}  // namespace troupe::durable
