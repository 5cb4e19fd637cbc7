// time_skipper: lets the wall clocks jump while the apps only wait for a timer. The monotonic
// clocks of nodes and workers do not jump, so no lease, election or request notices it.
#pragma once

#include <cstdint>
#include <map>

#include "apps/simulator/app_view.hpp"

namespace troupe::simulated {

class time_skipper {
 public:
  static constexpr std::chrono::milliseconds interval{200};

  explicit time_skipper(http_cluster& cluster) : cluster_(cluster) {}

  /// From now on, waits for at most this many timers of each actor. Later ones may fire late.
  void limit_timers(int runs_max);
  /// A step will be retried after this pause. Its timer must not be late, or the step would be too
  /// old for another attempt.
  void expect_retry(std::chrono::milliseconds pause);
  /// The timers that it waits for, up to `end_ms`.
  [[nodiscard]] std::vector<durable::work_item> timers(const app_view& apps,
                                                       std::uint64_t end_ms) const;
  /// Call it at each interval. Jumps towards the next timer up to `end_ms`. If the apps are quiet
  /// and have none, it returns true, and with `goes_to_end` jumps towards `end_ms`.
  bool skip(std::uint64_t end_ms, bool goes_to_end);
  /// For an interval in which skip() was not called.
  void note_activity() { quiet_intervals_ = 0; }

 private:
  struct timer_runs {
    int count = 0;
    std::uint64_t last_ms = 0;
  };

  [[nodiscard]] bool may_be_retry(const durable::work_item& timer) const;

  http_cluster& cluster_;
  std::uint64_t retries_end_ms_ = 0;
  // While a handler throws: the `end_ms` of the last call, and since when the time has not jumped.
  std::uint64_t last_end_ms_ = 0;
  duration steady_since_{};
  std::uint64_t position_ = 0;
  int quiet_intervals_ = 0;
  int runs_max_ = INT32_MAX;
  std::map<durable::actor_address, timer_runs> runs_;
};

inline std::uint64_t wall_ms(const node_world& world) {
  return static_cast<std::uint64_t>(world.wall() / std::chrono::milliseconds{1});
}

}  // namespace troupe::simulated
