#include "groups/time/voter_clocks.hpp"

#include <algorithm>
#include <utility>

namespace troupe::groups {
namespace {

std::uint64_t advanced_by(std::uint64_t time_ms, std::uint64_t elapsed_ms) {
  return time_ms == 0 ? 0 : time_ms + elapsed_ms;
}

/// The caller holds the mutex.
std::uint64_t known_time_of(clock_samples& node, std::uint64_t monotonic_ms) {
  node.monotonic_ms = std::max(node.monotonic_ms, monotonic_ms);
  return advanced_by(node.known.wall_ms, node.monotonic_ms - node.known.monotonic_ms);
}

}  // namespace

std::uint64_t clock_samples::cluster_time_ms(std::uint64_t at_monotonic_ms) {
  const std::lock_guard lock(mutex);
  return known_time_of(*this, at_monotonic_ms);
}

void voter_clocks::set_voters(std::vector<raft::node_id> voters,
                              const std::vector<raft::node_id>& learners) {
  const std::lock_guard lock(samples_->mutex);
  voters_ = voters.size();
  counted_ = std::move(voters);
  if (voters_ < clock_voters_min) counted_.insert(counted_.end(), learners.begin(), learners.end());
}

std::vector<raft::node_id> voter_clocks::peers() const {
  const std::lock_guard lock(samples_->mutex);
  auto others = counted_;
  std::erase(others, self_);
  return others;
}

void voter_clocks::add_sample(raft::node_id peer, std::uint64_t wall_ms, std::uint64_t sent_ms,
                              std::uint64_t received_ms, std::uint64_t known_ms) {
  const auto round_trip_ms = received_ms - sent_ms;
  if (round_trip_ms > round_trip_ms_max) return;
  const std::lock_guard lock(samples_->mutex);
  samples_->monotonic_ms = std::max(samples_->monotonic_ms, received_ms);
  samples_->by_node[peer] = {{wall_ms + round_trip_ms / 2, received_ms},
                             advanced_by(known_ms, round_trip_ms / 2)};
}

clock_reading voter_clocks::read(local_time now, std::uint64_t shard_ms) {
  const std::lock_guard lock(samples_->mutex);
  if (voters_ == 0) return {};
  const auto known_ms = known_time_of(*samples_, now.monotonic_ms);
  clock_inputs inputs{.voters = voters_,
                      .monotonic_ms = samples_->monotonic_ms,
                      .shard_ms = shard_ms,
                      .learners = counted_.size() - voters_,
                      .known_ms = known_ms};
  for (const auto id : counted_) {
    if (id == self_) {
      inputs.wall_ms.push_back(now.wall_ms);
    } else if (const auto found = samples_->by_node.find(id); found != samples_->by_node.end()) {
      const auto& sample = found->second;
      const auto age_ms = samples_->monotonic_ms - sample.at.monotonic_ms;
      if (age_ms > sample_age_ms_max) continue;
      inputs.wall_ms.push_back(sample.at.wall_ms + age_ms);
      if (inputs.known_ms == 0) inputs.known_ms = advanced_by(sample.known_ms, age_ms);
    }
  }
  const auto reading = clock_.read(std::move(inputs));
  if (reading.time_ms != 0 && voters_ >= clock_voters_min) {
    samples_->known = {reading.time_ms, samples_->monotonic_ms};
  }
  return reading;
}

}  // namespace troupe::groups
