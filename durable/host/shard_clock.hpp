// shard_clock: the cluster time of one replica, and the wake-ups of its driver. Independent of what
// is due. Thread-safe. See docs/internals/durable.md#clocks.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "groups/time/node_clock.hpp"

namespace troupe::durable {

class shard_clock {
 public:
  shard_clock() = default;
  shard_clock(const shard_clock&) = delete;
  shard_clock& operator=(const shard_clock&) = delete;
  virtual ~shard_clock() = default;

  /// It then needs a stop().
  virtual void start(caf::actor_system& system) = 0;
  virtual void stop() = 0;
  virtual void set_voters(const std::vector<raft::node_id>& voters) = 0;
  /// With shard_status::now_ms, whenever that changes.
  virtual void set_shard_time(std::uint64_t /*now_ms*/) {}
  [[nodiscard]] virtual groups::clock_reading read() = 0;

  /// Replaces the time at which to wake the driver; never_ms removes it. If `now_ms` is 0, that is
  /// as soon as the time is known. Returns the pause after which the driver must also wake itself,
  /// or never_ms.
  [[nodiscard]] virtual std::uint64_t wake_at(std::uint64_t due_ms, std::uint64_t now_ms) = 0;
};

/// Derives the time by itself, at each tick of the node, and logs when the clocks are wrong.
std::shared_ptr<shard_clock> make_own_clock(std::shared_ptr<groups::node_clock> node,
                                            raft::node_id self, std::string group,
                                            std::function<void()> wake);
/// Has the time and the timer that the node keeps for timed groups, so it costs nothing while idle.
std::shared_ptr<shard_clock> make_shared_clock(std::shared_ptr<groups::node_clock> node,
                                               std::function<void()> wake);

}  // namespace troupe::durable
