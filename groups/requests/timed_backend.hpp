// timed_backend: the backend of a node or client, with a timer for the pauses between the attempts
// of its callers, so that a retry neither blocks nor recurses. Independent of what is retried.
//
// Thread-safe. Bound: one task for each request that waits for its next attempt.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "actors/loop_actor.hpp"
#include "troupe/group.hpp"

namespace troupe::groups {

/// An additional base class of a backend: its callers' time, which is virtual in a simulation.
class backend_clock {
 public:
  using time_point = std::chrono::steady_clock::time_point;

  [[nodiscard]] virtual time_point time_now() const { return std::chrono::steady_clock::now(); }
  /// Calls `task` on an I/O thread of the backend, so it must not block.
  virtual void run_after(std::chrono::milliseconds pause, std::function<void()> task) const = 0;

 protected:
  ~backend_clock() = default;
};

/// A backend without a clock, which is a test's fake, gets a thread for each task.
const backend_clock& clock_of(const group_backend& backend);
inline void call_after(const group_backend& backend, std::chrono::milliseconds pause,
                       std::function<void()> task) {
  clock_of(backend).run_after(pause, std::move(task));
}

class timed_backend : public group_backend, public backend_clock {
 public:
  void run_after(std::chrono::milliseconds pause, std::function<void()> task) const override;
  void start_timer(caf::actor_system& system);
  /// Runs the waiting tasks now, and later ones at once. The backend must already reject requests
  /// with shutting_down, which ends their retries.
  void stop_timer();

 private:
  using new_tasks = std::vector<std::pair<std::chrono::milliseconds, std::function<void()>>>;

  time_point run_due(time_point now);

  std::multimap<time_point, std::function<void()>> waiting_;
  actors::loop_actor timer_{"retry_timer", actors::loop_actor::runs::on_io_threads};
  actors::inbox<new_tasks> added_{timer_};
};

}  // namespace troupe::groups
