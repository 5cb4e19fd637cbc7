// written_logs: keeps change logs for a while after the database has them, because a key that was
// just written is likely to be read soon and a log finds it faster than RocksDB does. Independent
// of groups: held_writes refers to its own logs weakly.
//
// Not thread-safe. Limits: bytes_max and kept_for; beyond either, the oldest logs are released.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>

#include "persistence/database/change_log.hpp"

namespace troupe::persistence {

class written_logs {
 public:
  using time_point = std::chrono::steady_clock::time_point;
  static constexpr std::chrono::seconds kept_for{2};

  explicit written_logs(std::uint64_t bytes_max) : bytes_max_(bytes_max) {}

  /// Ignores a log in which no key was looked up: its group only writes.
  void keep(std::shared_ptr<const change_log> log, time_point now);
  /// Releases the logs that exceed a limit.
  void trim(time_point now);
  [[nodiscard]] bool empty() const { return oldest_first_.empty(); }

 private:
  struct kept_log {
    std::shared_ptr<const change_log> log;
    time_point until;
  };

  std::uint64_t bytes_max_;
  std::uint64_t bytes_ = 0;
  std::deque<kept_log> oldest_first_;
};

}  // namespace troupe::persistence
