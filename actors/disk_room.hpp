// disk_room: the free space on a node's data disk, as the log writer last measured it. Cheap to
// read from any replica. Independent of the writers.
//
//   low     a warning is logged, long before anything stops
//   short   leaders reject commands. Terms, votes and membership changes are still written,
//           and reads, which need no space, are still served
//   spent   half of the reserve is used up: followers reject commands too
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "actors/result.hpp"
#include "persistence/free_space.hpp"

namespace troupe::actors {

class disk_room {
 public:
  enum class level : std::uint8_t { ample, low, short_, spent };

  /// The space kept free: 1/16 of the disk, but no more than a node needs to keep running without
  /// commands.
  static std::uint64_t reserve_of(const persistence::free_space& space) {
    constexpr std::uint64_t bytes_max = 256U << 20U;
    return std::min(space.all_bytes / 16, bytes_max);
  }
  static level level_of(const persistence::free_space& space) {
    const auto reserve = reserve_of(space);
    if (space.free_bytes < reserve / 2) return level::spent;
    if (space.free_bytes < reserve) return level::short_;
    return space.free_bytes < 4 * reserve ? level::low : level::ample;
  }

  /// Returns the previous level.
  level note(const persistence::free_space& space, clock::time_point now) {
    const auto is = level_of(space);
    const bool is_short = is >= level::short_;
    if (is_short && since_ == never) since_ = now.time_since_epoch().count();
    if (!is_short) since_ = never;
    return level_.exchange(is);
  }

  [[nodiscard]] bool is_short() const { return level_ >= level::short_; }
  [[nodiscard]] bool is_spent() const { return level_ == level::spent; }
  /// How long space has been short; zero if it is not.
  [[nodiscard]] clock::duration short_for(clock::time_point now) const {
    const auto since = since_.load();
    return since == never ? clock::duration{} : now - clock::time_point{clock::duration{since}};
  }

 private:
  static constexpr clock::rep never = 0;
  std::atomic<level> level_{level::ample};
  std::atomic<clock::rep> since_{never};
};

}  // namespace troupe::actors
