// worker_share: how much work of one class a dispatcher gives to one worker at a time. Independent
// of what the work is, and of clocks. See docs/internals/durable.md#allowances.
//
// Work that waits inside a worker uses up its timeout, and no other worker can take it. So the
// share follows what the worker shows that it can do at once:
//
//   1. Work that ends promptly raises it to a multiple of the load at which that work began.
//   2. Work that has queued in the worker lowers it by one, down to what the worker does at once.
//   3. A timeout cuts it to half the load at which that work began.
//   4. A full share waits for a result. Unless that suggests a queue, it then doubles at intervals.
//      The work may be waiting for I/O, or for other work that has not begun, so a share only
//      delays work and never blocks it.
//
// Rule 4 can overload a worker whose first result is late. Work that has timed out therefore has a
// share of its own, which starts at the minimum and grows only as far as that timeout allows.
#pragma once

#include <cstdint>

namespace troupe::durable {

enum class work_outcome : std::uint8_t {
  completed,
  timed_out,
  unknown,  ///< it failed, was lost or was given back, which says nothing about the worker's speed
};

/// Times are milliseconds of one monotonic clock.
class worker_share {
 public:
  static constexpr std::uint64_t size_first = 16;
  static constexpr std::uint64_t size_min = 2;
  static constexpr std::uint64_t doubling_ms = 200;
  // How long rule 4 waits for a result. It is shorter for actors, because their callers wait too.
  static constexpr std::uint64_t run_result_ms = 1'500;
  static constexpr std::uint64_t turn_result_ms = 500;

  struct ticket {
    std::uint64_t began_ms = 0;
    std::uint64_t load = 0;  ///< including this work
    std::uint64_t timed_out_ms = 0;
    std::uint64_t steps = 1;  ///< that it has taken one after another; set it before end()
  };

  explicit worker_share(bool is_after_timeout) : size_(is_after_timeout ? size_min : size_first) {}

  [[nodiscard]] std::uint64_t load() const { return load_; }
  [[nodiscard]] std::uint64_t places() const { return size_ > load_ ? size_ - load_ : 0; }

  /// Also without a free place. `timed_out_ms` is the time after which the work's last attempt
  /// timed out, or 0. Pass the ticket to end(), once.
  [[nodiscard]] ticket begin(std::uint64_t result_ms, std::uint64_t timed_out_ms,
                             std::uint64_t now_ms);
  void end(const ticket& work, work_outcome how, std::uint64_t now_ms);
  /// The worker has completed work from its share for this type's timed-out work.
  void note_completed_retry(std::uint64_t now_ms) { retried_ms_ = now_ms; }
  /// Call it at least twice in doubling_ms.
  void advance(std::uint64_t now_ms);

 private:
  void complete(const ticket& work, std::uint64_t took_ms, std::uint64_t now_ms);
  void complete_retry(const ticket& work, std::uint64_t took_ms);
  void delay_doubling(std::uint64_t by_ms, std::uint64_t now_ms);

  std::uint64_t size_;
  std::uint64_t load_ = 0;
  std::uint64_t began_sum_ms_ = 0;          ///< of the work in progress
  std::uint64_t unqueued_ms_ = UINT32_MAX;  ///< how long a step takes that does not queue
  std::uint64_t doubles_at_ms_ = 0;
  std::uint64_t retried_ms_ = 0;
};

}  // namespace troupe::durable
