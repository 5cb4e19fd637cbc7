#include "groups/time/voter_clocks.hpp"

#include <algorithm>
#include <utility>

namespace troupe::groups {
namespace {

std::uint64_t advanced_by(std::uint64_t time_ms, std::uint64_t elapsed_ms) {
  return time_ms == 0 ? 0 : time_ms + elapsed_ms;
}

}  // namespace

void clock_samples::add(raft::node_id peer, std::uint64_t wall_ms, std::uint64_t sent_ms,
                        std::uint64_t received_ms, std::uint64_t known_ms) {
  const auto round_trip_ms = received_ms - sent_ms;
  const std::lock_guard lock(mutex_);
  if (round_trip_ms > round_trip_ms_max || (resumed_ms_ && sent_ms <= *resumed_ms_)) return;
  monotonic_ms_ = std::max(monotonic_ms_, received_ms);
  by_node_[peer] = {{wall_ms + round_trip_ms / 2, received_ms},
                    advanced_by(known_ms, round_trip_ms / 2)};
}

std::uint64_t clock_samples::cluster_time_ms(local_time now) {
  const std::lock_guard lock(mutex_);
  return advance(now);
}

/// Whatever the monotonic clock carries forward is late by the length of a suspend. A lease that
/// began at such a time would end with the next samples, so the node starts over as after a
/// restart.
std::uint64_t clock_samples::advance(local_time now) {
  monotonic_ms_ = std::max(monotonic_ms_, now.monotonic_ms);
  if (suspends_.has_jumped(now)) {
    by_node_.clear();
    known_ = {};
    resumed_ms_ = monotonic_ms_;
  }
  return advanced_by(known_.wall_ms, monotonic_ms_ - known_.monotonic_ms);
}

void voter_clocks::set_voters(std::vector<raft::node_id> voters) {
  const std::lock_guard lock(samples_->mutex_);
  voters_ = std::move(voters);
}

clock_reading voter_clocks::read(local_time now, std::uint64_t shard_ms) {
  auto& node = *samples_;
  const std::lock_guard lock(node.mutex_);
  if (voters_.empty()) return {};
  const auto known_ms = node.advance(now);
  const bool has_resumed = std::exchange(resumed_ms_, node.resumed_ms_) != node.resumed_ms_;
  // The only voter needs its last reading just to report the jump.
  if (has_resumed && voters_ != std::vector{self_}) clock_ = {};
  clock_inputs inputs{.voters = voters_.size(),
                      .monotonic_ms = node.monotonic_ms_,
                      .shard_ms = shard_ms,
                      .known_ms = known_ms};
  for (const auto id : voters_) {
    if (id == self_) {
      inputs.wall_ms.push_back(now.wall_ms);
    } else if (const auto found = node.by_node_.find(id); found != node.by_node_.end()) {
      const auto& sample = found->second;
      const auto age_ms = node.monotonic_ms_ - sample.at.monotonic_ms;
      if (age_ms > clock_samples::age_ms_max) continue;
      inputs.wall_ms.push_back(sample.at.wall_ms + age_ms);
      if (inputs.known_ms == 0) inputs.known_ms = advanced_by(sample.known_ms, age_ms);
    }
  }
  const auto reading = clock_.read(std::move(inputs));
  if (reading.time_ms != 0 && voters_.size() >= clock_voters_min) {
    node.known_ = {reading.time_ms, node.monotonic_ms_};
  }
  return reading;
}

}  // namespace troupe::groups
