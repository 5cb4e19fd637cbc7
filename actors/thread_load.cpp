#include "actors/thread_load.hpp"

#include <chrono>
#include <cstdint>
#include <ctime>
#include <fstream>
#include <utility>

namespace troupe::actors {
namespace {

struct load_reading {
  std::chrono::steady_clock::time_point at;
  std::chrono::nanoseconds ran{};
  std::chrono::nanoseconds waited{};
};

/// The kernel's Documentation/scheduler/sched-stats.rst describes the file. Its first field, the
/// time on a core, may be a scheduler tick old.
std::chrono::nanoseconds waited_for_core() {
  std::int64_t ran_ns = 0;
  std::int64_t waited_ns = 0;
  std::ifstream("/proc/thread-self/schedstat") >> ran_ns >> waited_ns;
  return std::chrono::nanoseconds{waited_ns};
}

std::chrono::nanoseconds ran_on_core() {
  timespec ran{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &ran);
  return std::chrono::seconds{ran.tv_sec} + std::chrono::nanoseconds{ran.tv_nsec};
}

thread_shares shares_since(load_reading& last) {
  const auto before =
      std::exchange(last, {std::chrono::steady_clock::now(), ran_on_core(), waited_for_core()});
  if (before.ran.count() == 0 || last.at <= before.at) return {};
  const std::chrono::duration<double> passed = last.at - before.at;
  return {(last.ran - before.ran) / passed, (last.waited - before.waited) / passed};
}

}  // namespace

double thread_load() {
  thread_local load_reading last;
  const auto shares = shares_since(last);
  return shares.running + shares.waiting;
}

thread_shares thread_load_parts() {
  thread_local load_reading last;
  return shares_since(last);
}

}  // namespace troupe::actors
