#include "actors/thread_limit.hpp"

#include <chrono>
#include <cstddef>
#include <mutex>
#include <system_error>
#include <thread>
#include <vector>

#include "actors/caf.hpp"

namespace troupe::actors {
namespace {

constexpr std::size_t spare_threads = 8;

/// The threads that find the limit take the spare ones for a moment, so that must be rare.
constexpr std::chrono::seconds pause_at_limit{1};

bool can_start_threads(std::size_t count) {
  std::mutex release;
  std::vector<std::jthread> started;
  const std::lock_guard held(release);
  try {
    while (started.size() < count) {
      started.emplace_back([&release] { const std::lock_guard released(release); });
    }
  } catch (const std::system_error&) {
    return false;
  }
  return true;
}

}  // namespace

out_of_threads::out_of_threads()
    : std::runtime_error(
          "the process has run out of threads, and each group whose processor may_block() needs "
          "one; raise its limit (ulimit -u, TasksMax or pids.max), or use fewer such groups") {}

void keeping_spare_threads(const std::function<void()>& start) {
  static std::mutex guard;
  static std::chrono::steady_clock::time_point next_attempt;
  const std::lock_guard lock(guard);
  const auto now = std::chrono::steady_clock::now();
  if (now < next_attempt) throw out_of_threads();
  if (!can_start_threads(spare_threads + 1)) {
    next_attempt = now + pause_at_limit;
    throw out_of_threads();
  }
  start();
}

void abandon_detached_actor(caf::actor_system& system) {
  system.registry().dec_running();
  system.dec_detached_threads();
  throw out_of_threads();
}

}  // namespace troupe::actors
