// scheduler: time, delays and randomness for an app_client. A program gets real ones and the
// simulation virtual ones. Independent of what is scheduled.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>

namespace troupe::durable {

class scheduler {
 public:
  scheduler() = default;
  scheduler(const scheduler&) = delete;
  scheduler& operator=(const scheduler&) = delete;
  virtual ~scheduler() = default;

  /// Monotonic time since any fixed point.
  [[nodiscard]] virtual std::chrono::milliseconds now() const = 0;
  /// Runs `task` once, never inside this call. It may run early when the node or client stops.
  virtual void after(std::chrono::milliseconds delay, std::function<void()> task) = 0;
  /// Identifies calls, so it must differ between clients.
  virtual std::uint64_t random() = 0;
};

}  // namespace troupe::durable
