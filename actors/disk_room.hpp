// disk_room: whether a node's data disk takes writes: its free space, as the log writer last
// measured it, and for how long writes have been in progress. Cheap to read from any replica.
// Independent of the writers.
//
//   low     a warning is logged, logs are kept short, and groups that grow much are stopped
//           (growth_rules.hpp)
//   short   leaders reject commands that do not free space. Terms, votes and membership changes
//           are still written, and reads, which need no space, are still served
//   spent   half of the reserve is used up, or a write has failed for lack of space: followers
//           reject those commands too
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>

#include "actors/growth_table.hpp"
#include "actors/published.hpp"
#include "actors/result.hpp"
#include "actors/write_watch.hpp"
#include "persistence/free_space.hpp"
#include "persistence/status.hpp"

namespace troupe::actors {

class disk_room {
 public:
  enum class level : std::uint8_t { ample, low, short_, spent };
  /// Which writes fail for lack of space. Under a quota, they do although the disk reports some.
  enum class blocked : std::uint8_t { none, state, all };

  /// A log write or a probe that takes longer means that the disk hangs.
  static constexpr std::chrono::seconds write_time_max{5};
  /// A write to the state may also wait for compactions.
  static constexpr std::chrono::seconds state_write_time_max{20};

  /// The space kept free: 1/16 of the disk, within the bounds of what a node needs to write its
  /// state and to delete data.
  static std::uint64_t reserve_of(const persistence::free_space& space) {
    constexpr std::uint64_t bytes_min = 48U << 20U;
    constexpr std::uint64_t bytes_max = 256U << 20U;
    return std::min(std::clamp(space.all_bytes / 16, bytes_min, bytes_max), space.all_bytes / 4);
  }
  static level level_of(const persistence::free_space& space) {
    const auto reserve = reserve_of(space);
    if (space.free_bytes < reserve / 2) return level::spent;
    if (space.free_bytes < reserve) return level::short_;
    return space.free_bytes < 4 * reserve ? level::low : level::ample;
  }

  // ---- free space -------------------------------------------------------------------------------
  /// Returns the previous level.
  level note(const persistence::free_space& space, clock::time_point now,
             blocked writes = blocked::none) {
    constexpr std::uint64_t deletion_bytes = 1U << 20U;
    const auto is = writes == blocked::none ? level_of(space) : level::spent;
    const bool is_short = is >= level::short_;
    if (is_short && since_ == never) since_ = now.time_since_epoch().count();
    if (!is_short) since_ = never;
    free_bytes_.store(space.free_bytes, std::memory_order_relaxed);
    all_bytes_.store(space.all_bytes, std::memory_order_relaxed);
    can_delete_.store(writes != blocked::all && space.free_bytes >= deletion_bytes,
                      std::memory_order_relaxed);
    return level_.exchange(is);
  }

  [[nodiscard]] persistence::free_space space() const { return {free_bytes_, all_bytes_}; }
  [[nodiscard]] bool is_low() const { return level_ >= level::low; }
  [[nodiscard]] bool is_short() const { return level_ >= level::short_; }
  [[nodiscard]] bool is_spent() const { return level_ == level::spent; }
  /// Freeing space takes a few small writes first.
  [[nodiscard]] bool can_delete() const { return can_delete_; }
  /// How long space has been short; zero if it is not.
  [[nodiscard]] clock::duration short_for(clock::time_point now) const {
    const auto since = since_.load();
    return since == never ? clock::duration{} : now - clock::time_point{clock::duration{since}};
  }
  /// How large the logs of all groups may be for the disk's sake.
  [[nodiscard]] std::uint64_t log_bytes_max() const {
    if (!is_low() || !can_delete()) return UINT64_MAX;
    // Logs must not use up the space that stopping a group has left for the others.
    const auto now = space();
    const auto reserve = reserve_of(now);
    return is_short() || now.free_bytes < reserve
               ? 0
               : std::min(reserve / 2, (now.free_bytes - reserve) / 4);
  }

  growth_table growth;

  // ---- writes in progress -----------------------------------------------------------------------
  write_watch state_write;
  write_watch probe;
  std::atomic<persistence::status_code> last_probe{persistence::status_code::ok};
  published<std::shared_ptr<const write_watch>> log_write;  ///< of the newest log writer

  [[nodiscard]] clock::duration log_write_time(clock::time_point now) const {
    const auto watch = log_write.get();
    return watch ? (*watch)->under_way(now) : clock::duration{};
  }
  /// Whether the state or the probe shows a broken disk. Replicas watch the log writer themselves.
  [[nodiscard]] bool is_failing(clock::time_point now) const {
    return last_probe == persistence::status_code::io_error ||
           probe.under_way(now) > write_time_max ||
           state_write.under_way(now) > state_write_time_max;
  }

 private:
  static constexpr clock::rep never = 0;
  std::atomic<level> level_{level::ample};
  std::atomic<clock::rep> since_{never};
  std::atomic<std::uint64_t> free_bytes_{persistence::free_space{}.free_bytes};
  std::atomic<std::uint64_t> all_bytes_{persistence::free_space{}.all_bytes};
  std::atomic<bool> can_delete_{true};
};

}  // namespace troupe::actors
