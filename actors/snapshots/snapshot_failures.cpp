#include "actors/snapshots/snapshot_failures.hpp"

#include <chrono>
#include <map>
#include <mutex>
#include <utility>

#include "actors/logging.hpp"

namespace troupe::actors {

void log_snapshot_failure(const std::string& step, const std::string& reason) {
  constexpr std::chrono::minutes pause{1};
  // Beyond this many failures within a pause, only the log's general rate limit applies.
  constexpr std::size_t remembered_max = 1'024;
  static std::mutex mutex;
  static std::map<std::pair<std::string, std::string>, std::chrono::steady_clock::time_point> last;

  auto words = reason;
  std::erase_if(words, [](char c) { return c >= '0' && c <= '9'; });
  const auto now = std::chrono::steady_clock::now();
  {
    const std::lock_guard lock(mutex);
    std::erase_if(last, [&](const auto& logged) { return now - logged.second >= pause; });
    if (last.contains({step, words})) return;
    if (last.size() < remembered_max) last[{step, words}] = now;
  }
  log_warning("{} failed: {}", step, reason);
}

}  // namespace troupe::actors
