#include "durable/host/driver_actor.hpp"

#include <utility>

namespace troupe::durable {

struct driver_actor::state {
  static inline const char* name = "app_driver";
  state() = default;
  std::shared_ptr<driver_actor> owner;
  turn work;
  actors::clock::time_point alarm = actors::clock::time_point::max();  ///< the earliest pending
};

driver_actor::handle::behavior_type driver_actor::make(handle::stateful_pointer<state> self,
                                                       std::shared_ptr<driver_actor> owner,
                                                       turn work) {
  self->state.owner = std::move(owner);
  self->state.work = std::move(work);
  const auto take_turn = [self] {
    auto& s = self->state;
    const auto pause = s.work();
    if (pause.count() <= 0) return s.owner->wake();
    if (pause > pause_max) return;
    const auto when = self->clock().now() + pause;
    if (when + std::chrono::milliseconds{1} >= s.alarm) return;
    s.alarm = when;
    self->delayed_send(handle(self), pause, actors::woken{});
  };
  return {
      [=](actors::flush) {
        self->state.owner->is_woken_ = false;
        take_turn();
      },
      [=](actors::woken) {
        // A superseded wake-up must not start a second chain of them.
        if (self->clock().now() < self->state.alarm) return;
        self->state.alarm = actors::clock::time_point::max();
        take_turn();
      },
  };
}

void driver_actor::start(caf::actor_system& system, turn work) {
  const handle spawned = system.spawn(make, shared_from_this(), std::move(work));
  actor_.set(spawned);
  actors::send(spawned, actors::flush{});
}

void driver_actor::wake() {
  if (is_woken_.exchange(true)) return;
  if (const auto actor = actor_.get()) actors::send(*actor, actors::flush{});
}

void driver_actor::stop() {
  if (const auto actor = actor_.get()) actors::kill(*actor);
  actor_.set(std::nullopt);
}

}  // namespace troupe::durable
