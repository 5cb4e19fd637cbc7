#include "groups/requests/timed_backend.hpp"

#include <thread>

#include "actors/callback.hpp"
#include "actors/deadline.hpp"

namespace troupe::groups {

void call_after(const group_backend& backend, std::chrono::milliseconds pause,
                std::function<void()> task) {
  const auto* const timed = dynamic_cast<const timed_backend*>(&backend);
  if (timed == nullptr) {
    return std::thread([pause, task = std::move(task)] {
             std::this_thread::sleep_for(pause);
             actors::call_back(task);
           })
        .detach();
  }
  if (!timed->added_.post([&](auto& added) { added.emplace_back(pause, task); })) task();
}

void timed_backend::start_timer(caf::actor_system& system) {
  timer_.start(system, [this](time_point now) { return run_due(now); });
}

timed_backend::time_point timed_backend::run_due(time_point now) {
  for (auto& [pause, task] : added_.take()) {
    waiting_.emplace(deadline_after(now, pause), std::move(task));
  }
  while (!waiting_.empty() && waiting_.begin()->first <= now) {
    actors::call_back(waiting_.extract(waiting_.begin()).mapped());
  }
  return waiting_.empty() ? actors::loop_actor::idle : waiting_.begin()->first;
}

void timed_backend::stop_timer() {
  timer_.stop_and_wait();
  for (const auto& [due, task] : std::exchange(waiting_, {})) actors::call_back(task);
  for (const auto& [pause, task] : added_.take()) actors::call_back(task);
}

}  // namespace troupe::groups
