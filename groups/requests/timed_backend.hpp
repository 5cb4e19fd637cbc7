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

/// Calls `task` on an I/O thread of the backend, so it must not block. A backend without a timer,
/// which is a test's fake, gets a thread for each task.
void call_after(const group_backend& backend, std::chrono::milliseconds pause,
                std::function<void()> task);

class timed_backend : public group_backend {
 public:
  void start_timer(caf::actor_system& system);
  /// Runs the waiting tasks now, and later ones at once. The backend must already reject requests
  /// with shutting_down, which ends their retries.
  void stop_timer();

 private:
  friend void call_after(const group_backend& backend, std::chrono::milliseconds pause,
                         std::function<void()> task);
  using time_point = actors::loop_actor::time_point;
  using new_tasks = std::vector<std::pair<std::chrono::milliseconds, std::function<void()>>>;

  time_point run_due(time_point now);

  std::multimap<time_point, std::function<void()>> waiting_;
  actors::loop_actor timer_{"retry_timer", actors::loop_actor::runs::on_io_threads};
  actors::inbox<new_tasks> added_{timer_};
};

}  // namespace troupe::groups
