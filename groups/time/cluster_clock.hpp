// cluster_clock: derives cluster time from the wall clocks of a group's voters, so that one wrong
// clock in three changes nothing. Reads no clock itself.
//
// Every replica needs one and must read() it about once a second, also as a follower. A new leader
// that is left with two clocks that disagree then continues from the time that three had given.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace troupe::groups {

struct clock_inputs {
  /// The current wall clocks of the voters that this node is connected to, and its own if it is one
  /// of them.
  std::vector<std::uint64_t> wall_ms{};
  std::size_t voters = 1;
  std::uint64_t monotonic_ms = 0;
  std::uint64_t shard_ms = 0;  ///< shard_status::now_ms
  /// The cluster time that another group or node has; 0 if there is none. It may come from other
  /// voters, so it only decides between two clocks that disagree.
  std::uint64_t known_ms = 0;
};

/// With fewer voters, one wrong clock can decide, so such a group's time is not passed on.
inline constexpr std::size_t clock_voters_min = 3;

enum class clock_state : std::uint8_t {
  agreed,       ///< the median
  disagreeing,  ///< two clocks differ by over 2 s; time advances by the monotonic clock, or is 0
  alone,        ///< one clock of several is known; time advances by the monotonic clock
  unknown,      ///< the same, with no earlier reading to advance from; the time is 0
};

struct clock_reading {
  std::uint64_t time_ms = 0;
  clock_state state = clock_state::unknown;
  /// The only voter's clock moved forward by over an hour since the last reading. Log it.
  bool has_jumped = false;
};

class cluster_clock {
 public:
  /// The time may go back; a shard uses the highest stamp.
  clock_reading read(clock_inputs inputs);

 private:
  std::uint64_t last_ms_ = 0;
  std::uint64_t last_monotonic_ms_ = 0;
};

}  // namespace troupe::groups
