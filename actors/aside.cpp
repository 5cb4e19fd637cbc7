#include "actors/aside.hpp"

#include <utility>

#include "actors/io_scheduler.hpp"

namespace troupe::actors {
namespace {

aside_actor::behavior_type make_aside(aside_actor::pointer self,
                                      const std::shared_ptr<std::function<void()>>& work) {
  return {[=](woken) {
    std::exchange(*work, nullptr)();
    self->quit();
    return woken{};
  }};
}

}  // namespace

aside_actor spawn_aside(caf::actor_system& system, std::function<void()> work) {
  const auto task = std::make_shared<std::function<void()>>(std::move(work));
  try {
    return spawn_blocking(system, make_aside, task);
  } catch (const out_of_threads&) {
    const spawns_as kind(actor_kind::processor_host);
    return system.spawn(make_aside, task);
  }
}

}  // namespace troupe::actors
