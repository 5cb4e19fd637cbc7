#include "durable/host/voter_clocks.hpp"

#include <algorithm>
#include <utility>

namespace troupe::durable {

void voter_clocks::set_voters(std::vector<raft::node_id> voters) {
  const std::lock_guard lock(mutex_);
  voters_ = std::move(voters);
}

std::vector<raft::node_id> voter_clocks::peers() const {
  const std::lock_guard lock(mutex_);
  auto others = voters_;
  std::erase(others, self_);
  return others;
}

void voter_clocks::add_sample(raft::node_id peer, std::uint64_t wall_ms, std::uint64_t sent_ms,
                              std::uint64_t received_ms) {
  const auto round_trip_ms = received_ms - sent_ms;
  if (round_trip_ms > round_trip_ms_max) return;
  const std::lock_guard lock(mutex_);
  monotonic_ms_ = std::max(monotonic_ms_, received_ms);
  samples_[peer] = {wall_ms + round_trip_ms / 2, received_ms};
}

clock_reading voter_clocks::read(local_time now, std::uint64_t shard_ms) {
  const std::lock_guard lock(mutex_);
  if (voters_.empty()) return {};
  monotonic_ms_ = std::max(monotonic_ms_, now.monotonic_ms);
  clock_inputs inputs{
      .voters = voters_.size(), .monotonic_ms = monotonic_ms_, .shard_ms = shard_ms};
  for (const auto voter : voters_) {
    if (voter == self_) {
      inputs.wall_ms.push_back(now.wall_ms);
    } else if (const auto sample = samples_.find(voter); sample != samples_.end()) {
      const auto age_ms = monotonic_ms_ - sample->second.monotonic_ms;
      if (age_ms <= sample_age_ms_max) inputs.wall_ms.push_back(sample->second.wall_ms + age_ms);
    }
  }
  return clock_.read(std::move(inputs));
}

}  // namespace troupe::durable
