// voter_clocks: derives a group's cluster time from recent samples of its voters' wall clocks.
// Reads no clock itself, and is independent of how samples are requested. Thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "groups/time/cluster_clock.hpp"
#include "groups/time/suspend_watch.hpp"
#include "raft/types.hpp"

namespace troupe::groups {

/// The other nodes' clocks, which all voter_clocks of a node share.
class clock_samples {
 public:
  static constexpr std::uint64_t interval_ms = 1'000;
  /// A sample is wrong by at most half of its round trip. Slower ones are ignored.
  static constexpr std::uint64_t round_trip_ms_max = 1'000;
  static constexpr std::uint64_t age_ms_max = 3'000;

  /// `sent_ms` and `received_ms` are this node's monotonic time. `known_ms` is the peer's cluster
  /// time, or 0.
  void add(raft::node_id peer, std::uint64_t wall_ms, std::uint64_t sent_ms,
           std::uint64_t received_ms, std::uint64_t known_ms = 0);
  /// This node's cluster time, for other nodes; 0 if it has none.
  std::uint64_t cluster_time_ms(local_time now);

 private:
  friend class voter_clocks;

  struct sample {
    local_time at;               ///< the peer's wall time at our monotonic time
    std::uint64_t known_ms = 0;  ///< its cluster time then, or 0
  };

  /// Returns this node's cluster time, or 0. The caller holds the mutex.
  std::uint64_t advance(local_time now);

  std::mutex mutex_;  ///< also guards the voter_clocks
  std::map<raft::node_id, sample> by_node_;
  local_time known_;                ///< the last reading of any group with three voters or more
  std::uint64_t monotonic_ms_ = 0;  ///< the highest so far; callers race
  suspend_watch suspends_{round_trip_ms_max / 2};
  std::optional<std::uint64_t> resumed_ms_;  ///< monotonic time of the last suspend
};

class voter_clocks {
 public:
  voter_clocks(raft::node_id self, std::shared_ptr<clock_samples> samples)
      : self_(self), samples_(std::move(samples)) {}

  void set_voters(std::vector<raft::node_id> voters);
  /// `shard_ms` is shard_status::now_ms.
  clock_reading read(local_time now, std::uint64_t shard_ms);

 private:
  const raft::node_id self_;
  const std::shared_ptr<clock_samples> samples_;
  std::vector<raft::node_id> voters_;
  cluster_clock clock_;
  std::optional<std::uint64_t> resumed_ms_;  ///< that of the samples, at the last reading
};

}  // namespace troupe::groups
