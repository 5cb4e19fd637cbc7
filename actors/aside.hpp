// aside: runs one long task in the background, on its own thread, for an actor that must not block
// others. At the process's limit on threads, it runs on those of the processors instead.
// Independent of the task.
//
//   accepts  woken  runs the task, replies, and exits
//   blocks   yes
//   bound    none of its own: a caller spawns the next one only after this one is done
#pragma once

#include <functional>

#include "actors/messages.hpp"

namespace troupe::actors {

using aside_actor = caf::typed_actor<caf::replies_to<woken>::with<woken>>;

/// The captures of `work` are destroyed when it finishes. It must not throw.
aside_actor spawn_aside(caf::actor_system& system, std::function<void()> work);

/// For work whose completion the caller does not wait for.
inline void do_aside(caf::actor_system& system, std::function<void()> work) {
  send(spawn_aside(system, std::move(work)), woken{});
}

}  // namespace troupe::actors
