// log_total: the size of the logs of a node's running replicas. Thread-safe. Independent of when a
// log is compacted; see groups/member/log_compaction.hpp.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>

namespace troupe::groups {

struct log_total {
  std::atomic<std::uint64_t> bytes{0};
  /// What the logs count towards the node's limit; see groups/member/log_retention.hpp.
  std::atomic<std::uint64_t> weight{0};
  std::atomic<std::uint64_t> kept_weight{0};      ///< of the logs that are kept for a member
  std::atomic<std::uint64_t> transfer_weight{0};  ///< of those kept for one that is not absent
  std::atomic<std::uint64_t> replicas{0};
  /// Idle replicas are not asked to compact again before this time.
  std::atomic<std::chrono::steady_clock::time_point> next_sweep{};
};

}  // namespace troupe::groups
