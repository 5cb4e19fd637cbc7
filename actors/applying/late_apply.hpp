// late_apply: decides whether committed entries that no request waits for may stay queued, so that
// a follower pays the fixed cost of a batch at most twice a second. The first entry after a pause
// is therefore applied at once. Pure.
//
// It is for shards, the key-value store and processors with followers_may_apply_late. A query, a
// status request, a waiting poll, a new schema, an entry that is no command, and a change of leader
// make the follower apply at once. Even a local read waits for the collected entries, so applying
// late makes no result older. It stops waiting if they cannot be applied, or one batch takes over
// 100 ms.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "raft/entry.hpp"

namespace troupe::actors {

class late_apply {
 public:
  using time_point = std::chrono::steady_clock::time_point;

  static constexpr std::chrono::milliseconds delay_max{500};
  /// A larger batch saves no more, and would delay a failover.
  static constexpr std::size_t entries_max = 256;
  static constexpr std::uint64_t bytes_max = 256U << 10U;

  /// True if these entries and the queued ones may wait until due().
  [[nodiscard]] bool may_wait(const raft::entries& committed, time_point now) {
    entries_ += index_count(committed);
    if (now >= due_ || now < read_until_ || entries_ >= entries_max) return false;
    for (const auto& e : committed) {
      if (e->type != raft::entry_type::data && e->type != raft::entry_type::timed) return false;
      bytes_ += e->size_bytes();
    }
    return bytes_ < bytes_max;
  }
  [[nodiscard]] time_point due() const { return due_; }

  void handed_over(time_point now) {
    due_ = now + delay_max;
    entries_ = 0;
    bytes_ = 0;
  }
  /// A query has read the replica's state, and more are likely to follow.
  void queried(time_point now) { read_until_ = now + delay_max; }

 private:
  time_point due_ = time_point::min();
  time_point read_until_ = time_point::min();
  std::size_t entries_ = 0;
  std::uint64_t bytes_ = 0;
};

}  // namespace troupe::actors
