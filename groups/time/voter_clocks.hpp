// voter_clocks: keeps a recent sample of each voter's wall clock and derives cluster time from
// them. Reads no clock itself, and is independent of how samples are requested. Thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "groups/time/cluster_clock.hpp"
#include "raft/types.hpp"

namespace troupe::groups {

/// One node's two clocks at one moment.
struct local_time {
  std::uint64_t wall_ms = 0;
  std::uint64_t monotonic_ms = 0;
};

/// What all voter_clocks of a node share. The mutex also guards those objects.
struct clock_samples {
  struct sample {
    local_time at;               ///< the peer's wall time at our monotonic time
    std::uint64_t known_ms = 0;  ///< its cluster time then, or 0
  };

  /// This node's cluster time, for other nodes; 0 if it has none. Locks the mutex.
  std::uint64_t cluster_time_ms(std::uint64_t at_monotonic_ms);

  std::mutex mutex;
  std::map<raft::node_id, sample> by_node;
  local_time known;                ///< the last reading of any group with three voters or more
  std::uint64_t monotonic_ms = 0;  ///< the highest so far; callers race
};

class voter_clocks {
 public:
  static constexpr std::uint64_t sample_interval_ms = 1'000;
  /// A sample is wrong by at most half of its round trip. Slower ones are ignored.
  static constexpr std::uint64_t round_trip_ms_max = 1'000;
  static constexpr std::uint64_t sample_age_ms_max = 3'000;

  explicit voter_clocks(raft::node_id self,
                        std::shared_ptr<clock_samples> samples = std::make_shared<clock_samples>())
      : self_(self), samples_(std::move(samples)) {}

  void set_voters(std::vector<raft::node_id> voters,
                  const std::vector<raft::node_id>& learners = {});
  /// The other nodes whose clocks count.
  [[nodiscard]] std::vector<raft::node_id> peers() const;
  /// `sent_ms` and `received_ms` are this node's monotonic time. `known_ms` is the peer's cluster
  /// time, or 0.
  void add_sample(raft::node_id peer, std::uint64_t wall_ms, std::uint64_t sent_ms,
                  std::uint64_t received_ms, std::uint64_t known_ms = 0);
  /// `shard_ms` is shard_status::now_ms.
  clock_reading read(local_time now, std::uint64_t shard_ms);

 private:
  const raft::node_id self_;
  const std::shared_ptr<clock_samples> samples_;
  std::vector<raft::node_id> counted_;  ///< the voters, and the learners whose clocks count
  std::size_t voters_ = 0;
  cluster_clock clock_;
};

}  // namespace troupe::groups
