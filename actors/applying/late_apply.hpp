// late_apply: decides whether committed entries that no request waits for may stay queued, so that
// a busy follower pays the fixed cost of a batch less often. Pure.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "raft/entry.hpp"

namespace troupe::actors {

class late_apply {
 public:
  using time_point = std::chrono::steady_clock::time_point;

  static constexpr std::chrono::milliseconds delay_max{50};
  /// A replica is busy after so many commits, each within delay_max of the one before.
  static constexpr std::uint32_t busy_commits = 8;
  /// A larger batch saves no more, and would keep a core from the leader's work for longer.
  static constexpr std::size_t entries_max = 256;
  static constexpr std::uint64_t bytes_max = 256U << 10U;

  /// True if these entries and the queued ones may wait for up to delay_max.
  [[nodiscard]] bool may_wait(const raft::entries& committed, time_point now) {
    commits_ = now <= last_commit_ + delay_max ? commits_ + 1 : 1;
    last_commit_ = now;
    entries_ += committed.size();
    for (const auto& e : committed) {
      if (e->type != raft::entry_type::data) return false;
      bytes_ += e->size_bytes();
    }
    return commits_ > busy_commits && entries_ < entries_max && bytes_ < bytes_max;
  }
  void handed_over() {
    entries_ = 0;
    bytes_ = 0;
  }
  /// A query has read the replica's state, and more are likely to follow.
  void interrupt() { commits_ = 0; }

 private:
  time_point last_commit_;
  std::uint64_t commits_ = 0;
  std::size_t entries_ = 0;
  std::uint64_t bytes_ = 0;
};

}  // namespace troupe::actors
