// preemptible: lets any thread that wakes up take the calling thread's core at once. Otherwise the
// kernel first lets this thread finish its time slice, and a write, which wakes about ten threads,
// may wait that long ten times. Unlike a higher nice value, this costs the thread none of its share
// of the CPU, and can be undone without privileges. No effect before Linux 6.12.
#pragma once

namespace troupe::actors {

/// For the duration of long work.
class preemptible {
 public:
  preemptible();
  ~preemptible();
  preemptible(const preemptible&) = delete;
  preemptible& operator=(const preemptible&) = delete;
};

}  // namespace troupe::actors
