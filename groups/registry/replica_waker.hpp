// replica_waker: wakes dormant replicas a few at a time: to load, or to look at link_events. If
// thousands of groups held elections or sent heartbeats together, they would time each other out
// and start over. A request or a message wakes its replica without this actor, so a group that is
// needed never waits for its turn. Independent of what a replica does once it is awake.
//
// Two limits set the pace. A woken replica holds one of a few places until it is dormant again,
// which waits for the other nodes. And fewer are woken while this node's actors are behind.
//
//   sends    due      to group actors
//   blocks   no
//   limit    one position in the queue for each group; 512 places
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "actors/loop_actor.hpp"
#include "groups/registry/start_queue.hpp"
#include "groups/tables/node_parts.hpp"

namespace troupe::groups {

/// How many replicas to wake within one tick, if the timer of that tick ran `late`. A timer waits
/// behind all actors that are ready to run, so that is how long every message waits on this node.
constexpr std::size_t wakes_per_tick(clock::duration late, clock::duration tick) {
  if (late < tick) return 64;
  return late < 5 * tick ? 8 : 1;
}

class replica_waker {
 public:
  static constexpr std::size_t default_places = 512;

  /// Sets `node.wake_in_turn`. Call it before the node's registry starts.
  void start(caf::actor_system& system, node_parts& node, std::size_t places = default_places);
  void stop() { loop_.stop_and_wait(); }

 private:
  struct woken_replica {
    group_entry_ptr entry;
    clock::time_point until;  ///< it is overdue if it is still awake then
  };

  clock::time_point step(const node_parts& node, clock::time_point now);
  void enqueue(const group_entry& entry);
  void enqueue_all(const local_groups& groups);
  void free_places(const node_facts& facts, clock::time_point now);
  void wake_next(const node_parts& node, clock::time_point now);

  std::optional<start_queue> queue_;
  std::vector<woken_replica> woken_;
  std::uint64_t event_ = 0;  ///< the latest link event for which all replicas were queued
  std::size_t allowed_ = 0;  ///< wakes that are left for this tick
  clock::time_point next_tick_ = actors::loop_actor::idle;
  actors::loop_actor loop_{"replica_waker", actors::loop_actor::runs::on_io_threads};
};

}  // namespace troupe::groups
