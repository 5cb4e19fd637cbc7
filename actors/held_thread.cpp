#include "actors/held_thread.hpp"

#include <atomic>

#include "actors/logging.hpp"

namespace troupe::actors {
namespace {

using std::chrono::milliseconds;
using held_clock = std::chrono::steady_clock;

constexpr milliseconds warned_from{100};
constexpr std::chrono::minutes line_pause{1};

/// The first caller after the pause gets to log.
bool may_log(held_clock::time_point now) {
  static std::atomic<held_clock::rep> next_line{0};
  auto next = next_line.load();
  const auto at = now.time_since_epoch().count();
  return at >= next &&
         next_line.compare_exchange_strong(next, at + held_clock::duration(line_pause).count());
}

}  // namespace

void note_held_thread(std::string_view who, held_clock::duration took) {
  if (took <= held_thread_max) return;
  const auto ms = std::chrono::duration_cast<milliseconds>(took).count();
  if (took >= warned_from) {
    log_warning("{} blocked an I/O thread for {} ms", who, ms);
  } else if (may_log(held_clock::now())) {
    log_info("{} blocked an I/O thread for {} ms", who, ms);
  }
}

}  // namespace troupe::actors
