#include "actors/preemptible.hpp"

#include <sched.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <chrono>
#include <cstdint>

namespace troupe::actors {
namespace {

/// A waking thread preempts one whose slice is longer than its own, which is at most 3 ms.
constexpr std::chrono::milliseconds long_slice{20};

/// The `sched_attr` of sched_setattr(2), which only recent C libraries declare.
struct scheduling_attributes {
  std::uint32_t size = 0;
  std::uint32_t policy = 0;
  std::uint64_t flags = 0;
  std::int32_t nice = 0;
  std::uint32_t priority = 0;
  std::uint64_t runtime_ns = 0;
  std::uint64_t deadline_ns = 0;
  std::uint64_t period_ns = 0;
};

/// Zero restores the default. It is only a hint, so a failure is ignored.
void set_time_slice(std::chrono::nanoseconds slice) {
  scheduling_attributes now;
  if (syscall(SYS_sched_getattr, 0, &now, sizeof now, 0) != 0 || now.policy != SCHED_OTHER) return;
  now.runtime_ns = static_cast<std::uint64_t>(slice.count());
  syscall(SYS_sched_setattr, 0, &now, 0);
}

}  // namespace

preemptible::preemptible() {
  set_time_slice(long_slice);
}

preemptible::~preemptible() {
  set_time_slice({});
}

}  // namespace troupe::actors
