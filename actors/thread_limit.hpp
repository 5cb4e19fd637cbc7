// thread_limit: keeps a node operable at the process's limit on threads, such as a container's
// limit on processes or systemd's TasksMax. Independent of what the threads do.
#pragma once

#include <functional>
#include <stdexcept>

namespace caf {
class actor_system;
}  // namespace caf

namespace troupe::actors {

/// Its message names the limit and what to do about it.
struct out_of_threads : std::runtime_error {
  out_of_threads();
};

/// Calls `start`, which takes a thread for as long as a group runs. Throws out_of_threads instead
/// if too few would be left for health reports, metrics and snapshots. The limit is shared with
/// other processes and cannot be read, so this starts some threads to find out.
void keeping_spare_threads(const std::function<void()>& start);

/// CAF has counted a detached actor whose thread it could not start, and would wait for both when
/// the system ends. Corrects that, and throws out_of_threads.
[[noreturn]] void abandon_detached_actor(caf::actor_system& system);

}  // namespace troupe::actors
