#include "groups/time/cluster_clock.hpp"

#include <algorithm>

namespace troupe::groups {
namespace {

constexpr std::uint64_t clock_difference_ms_max = 2'000;
constexpr std::uint64_t clock_jump_ms_max = 3'600'000;

/// The time from two clocks that disagree, one of which is right; 0 if it is unknown.
std::uint64_t time_between(const clock_inputs& inputs, std::uint64_t continued_ms) {
  const auto lower_ms = inputs.wall_ms[0];
  const auto higher_ms = inputs.wall_ms[1];
  if (continued_ms != 0) return std::max({continued_ms, lower_ms, inputs.shard_ms});
  if (inputs.known_ms != 0) {
    return std::max(std::clamp(inputs.known_ms, lower_ms, higher_ms), inputs.shard_ms);
  }
  const auto is_behind_shard = [&inputs](std::uint64_t wall_ms) {
    return wall_ms + clock_difference_ms_max < inputs.shard_ms;
  };
  if (is_behind_shard(lower_ms) && !is_behind_shard(higher_ms)) return higher_ms;
  // Either guess can end timers early: the higher clock at once, and the lower one when the third
  // clock makes the time jump.
  return inputs.voters > 2 ? 0 : std::max(lower_ms, inputs.shard_ms);
}

}  // namespace

clock_reading cluster_clock::read(clock_inputs inputs) {
  auto& clocks = inputs.wall_ms;
  std::sort(clocks.begin(), clocks.end());
  const auto continued_ms = last_ms_ == 0 ? 0 : last_ms_ + inputs.monotonic_ms - last_monotonic_ms_;

  clock_reading reading;
  if (clocks.empty() || (clocks.size() == 1 && inputs.voters > 1)) {
    // Not from the shard's time: that may be days old, and timers set by it would fire early.
    reading = {continued_ms, continued_ms == 0 ? clock_state::unknown : clock_state::alone};
  } else if (clocks.size() == 2 && clocks[1] - clocks[0] > clock_difference_ms_max) {
    reading = {time_between(inputs, continued_ms), clock_state::disagreeing};
  } else {
    // The lower median: unless there is only one voter, at least two clocks have reached it.
    reading = {clocks[(clocks.size() - 1) / 2], clock_state::agreed};
    reading.has_jumped = clocks.size() == 1 && continued_ms != 0 &&
                         reading.time_ms > continued_ms + clock_jump_ms_max;
  }
  last_ms_ = reading.time_ms;
  last_monotonic_ms_ = inputs.monotonic_ms;
  return reading;
}

}  // namespace troupe::groups
