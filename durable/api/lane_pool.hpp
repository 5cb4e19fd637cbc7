// lane_pool: call_lanes behind a mutex, so that all refs of one client and shard share their lanes.
// Independent of how calls are sent.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <mutex>
#include <utility>

#include "durable/call_lanes.hpp"

namespace troupe::durable {

class lane_pool {
 public:
  explicit lane_pool(std::function<std::uint64_t()> random) : lanes_(std::move(random)) {}

  [[nodiscard]] call_id begin(std::chrono::milliseconds now) {
    const std::lock_guard lock(guard_);
    return lanes_.begin(latest(now));
  }
  void observe(const call_reply& reply, std::chrono::milliseconds now) {
    const std::lock_guard lock(guard_);
    lanes_.observe(reply, latest(now));
    if (reply.incarnation != 0) incarnation_ = reply.incarnation;
  }
  /// For call_command::incarnation, if the shard is a tenant's.
  [[nodiscard]] std::uint64_t incarnation() const { return incarnation_; }
  void end(call_id id) {
    const std::lock_guard lock(guard_);
    lanes_.end(std::move(id));
  }

 private:
  /// Threads read the clock before they get the mutex, so their times arrive out of order.
  std::uint64_t latest(std::chrono::milliseconds now) {
    if (now > latest_) latest_ = now;
    return static_cast<std::uint64_t>(latest_.count());
  }

  std::mutex guard_;
  call_lanes lanes_;
  std::chrono::milliseconds latest_{0};
  std::atomic<std::uint64_t> incarnation_{unknown_incarnation};
};

}  // namespace troupe::durable
