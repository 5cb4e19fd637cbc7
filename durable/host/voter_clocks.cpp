#include "durable/host/voter_clocks.hpp"

#include <algorithm>
#include <utility>

namespace troupe::durable {

void voter_clocks::set_voters(std::vector<raft::node_id> voters) {
  const std::lock_guard lock(samples_->mutex);
  voters_ = std::move(voters);
}

std::vector<raft::node_id> voter_clocks::peers() const {
  const std::lock_guard lock(samples_->mutex);
  auto others = voters_;
  std::erase(others, self_);
  return others;
}

void voter_clocks::add_sample(raft::node_id peer, std::uint64_t wall_ms, std::uint64_t sent_ms,
                              std::uint64_t received_ms) {
  const auto round_trip_ms = received_ms - sent_ms;
  if (round_trip_ms > round_trip_ms_max) return;
  const std::lock_guard lock(samples_->mutex);
  samples_->monotonic_ms = std::max(samples_->monotonic_ms, received_ms);
  samples_->by_node[peer] = {wall_ms + round_trip_ms / 2, received_ms};
}

clock_reading voter_clocks::read(local_time now, std::uint64_t shard_ms) {
  const std::lock_guard lock(samples_->mutex);
  if (voters_.empty()) return {};
  samples_->monotonic_ms = std::max(samples_->monotonic_ms, now.monotonic_ms);
  clock_inputs inputs{
      .voters = voters_.size(), .monotonic_ms = samples_->monotonic_ms, .shard_ms = shard_ms};
  for (const auto voter : voters_) {
    if (voter == self_) {
      inputs.wall_ms.push_back(now.wall_ms);
    } else if (const auto sample = samples_->by_node.find(voter);
               sample != samples_->by_node.end()) {
      const auto age_ms = samples_->monotonic_ms - sample->second.monotonic_ms;
      if (age_ms <= sample_age_ms_max) inputs.wall_ms.push_back(sample->second.wall_ms + age_ms);
    }
  }
  return clock_.read(std::move(inputs));
}

}  // namespace troupe::durable
