#include "durable/shard/cluster_clock.hpp"

#include <algorithm>

namespace troupe::durable {
namespace {

constexpr std::uint64_t clock_difference_ms_max = 2'000;
constexpr std::uint64_t clock_jump_ms_max = 3'600'000;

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
    // One of them is right, so the true time is at least the lower one.
    reading = {std::max({continued_ms, clocks[0], inputs.shard_ms}), clock_state::disagreeing};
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

}  // namespace troupe::durable
