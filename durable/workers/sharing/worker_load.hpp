// worker_load: how much one dispatcher may give to one worker. Independent of turns and of clocks.
//
// A worker *confirms* a turn by listing it or by returning its result. As in TCP, the unconfirmed
// bytes are limited by a window that follows the delay of confirmations. So on a slow link each
// response still arrives within the worker's timeout, whatever its SDK.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace troupe::durable {

class worker_load {
 public:
  static constexpr std::size_t window_bytes_min = std::size_t{32} << 10U;
  static constexpr std::size_t window_bytes_first = std::size_t{256} << 10U;
  /// More than twice the 250 ms after which a worker lists a turn, so that the window can double.
  static constexpr std::uint64_t delay_ms_wanted = 600;

  /// The bytes that it may get now, if it is to hold at most `held_bytes_max`. Any turn fits while
  /// this is not 0, so that a large one does not wait for ever.
  [[nodiscard]] std::size_t space(std::size_t held_bytes_max) const {
    return std::min(window_ - std::min(window_, unconfirmed_),
                    held_bytes_max - std::min(held_bytes_max, held_));
  }
  [[nodiscard]] bool is_empty() const { return held_ == 0; }

  /// Returns the bytes that must arrive before the worker can confirm this turn.
  std::size_t add(std::size_t bytes) {
    held_ += bytes;
    return unconfirmed_ += bytes;
  }
  /// After this time, so many bytes have arrived or were lost.
  [[nodiscard]] std::uint64_t transit_ms_max(std::size_t in_transit) const {
    return 4 * delay_ms_wanted * in_transit / window_;
  }
  /// The turn was confirmed after this time, or is overdue. `in_transit` is from add().
  void measure(std::size_t in_transit, std::uint64_t delay_ms) {
    const auto fitting = in_transit * delay_ms_wanted / std::max(delay_ms, delay_ms_wanted / 2);
    window_ = delay_ms <= delay_ms_wanted ? std::max(window_, fitting)
                                          : std::clamp(fitting, window_bytes_min, window_);
  }
  /// Call both once for each add(), in this order.
  void leave_window(std::size_t bytes) { unconfirmed_ -= bytes; }
  void remove(std::size_t bytes) { held_ -= bytes; }

 private:
  std::size_t window_ = window_bytes_first;
  std::size_t unconfirmed_ = 0;
  std::size_t held_ = 0;
};

}  // namespace troupe::durable
