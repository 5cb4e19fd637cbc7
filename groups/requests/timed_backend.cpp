#include "groups/requests/timed_backend.hpp"

#include <thread>

#include "actors/callback.hpp"
#include "actors/deadline.hpp"

namespace troupe::groups {
namespace {

struct thread_clock final : backend_clock {
  void run_after(std::chrono::milliseconds pause, std::function<void()> task) const override {
    std::thread([pause, task = std::move(task)] {
      std::this_thread::sleep_for(pause);
      actors::call_back(task);
    }).detach();
  }
};

}  // namespace

const backend_clock& clock_of(const group_backend& backend) {
  static constexpr thread_clock of_fakes;
  const auto* const own = dynamic_cast<const backend_clock*>(&backend);
  return own != nullptr ? *own : of_fakes;
}

void timed_backend::run_after(std::chrono::milliseconds pause, std::function<void()> task) const {
  if (!added_.post([&](auto& added) { added.emplace_back(pause, task); })) task();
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
