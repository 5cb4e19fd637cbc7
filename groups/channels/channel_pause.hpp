// channel_pause: while a backup pins its groups, the leaders on a node append nothing that moves a
// message from one group to another. A pause is only in memory, lapses by itself, and wakes no
// group. Independent of what the backup checks. Thread-safe.
//
//   bound    pauses_max backups at once; a further one gets `overloaded`
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>

#include "groups/requests/ask_all.hpp"

namespace troupe::groups {

class channel_pause {
 public:
  using time_point = std::chrono::steady_clock::time_point;

  static constexpr std::size_t pauses_max = 64;
  /// A longer one is shortened.
  static constexpr std::chrono::milliseconds duration_max{60'000};

  /// Replaces the pause of this `backup`; a duration of 0 ends it. False if there are too many.
  [[nodiscard]] bool set(std::uint64_t backup, std::chrono::milliseconds duration, time_point now);
  [[nodiscard]] bool holds(time_point now) const { return now < until_.load(); }

 private:
  std::mutex guard_;
  std::map<std::uint64_t, time_point> ends_;
  std::atomic<time_point> until_{time_point::min()};
};

/// Lets pause_channels() reach this node.
void serve_pause(neighbours& nodes, std::shared_ptr<channel_pause> pause,
                 std::function<channel_pause::time_point()> now);

/// Calls channel_pause::set() on this node and all that are connected. `backup` is a random number.
/// A node of 0.6.0, which has no channels, replies with unknown_group.
void pause_channels(const neighbours& nodes, raft::node_id self, std::uint64_t backup,
                    std::chrono::milliseconds duration, std::chrono::milliseconds timeout,
                    std::function<void(node_replies)> done);

}  // namespace troupe::groups
