// thread_load: how busy the calling thread is. Independent of what it does.
#pragma once

namespace troupe::actors {

/// The share of the time since the thread's previous call in which it ran or waited for a core.
/// The first call gives 0. If the kernel does not report the waits, only the running counts.
double thread_load();

struct thread_shares {
  double running = 0;
  double waiting = 0;  ///< for a core
};

/// The two parts of that share, since the thread's previous call of this function.
thread_shares thread_load_parts();

}  // namespace troupe::actors
