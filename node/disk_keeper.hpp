// disk_keeper: probes whether the data directory takes writes, so that an idle node knows it too,
// frees the space of deleted data, and runs the growth_watch. Its results are in the node's
// disk_room. Independent of what follows from them. Thread-safe.
//
//   blocks   yes, on the disk: its loops are detached
//   bound    64 callers wait for a probe; further ones are not called
#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "actors/loop_actor.hpp"
#include "groups/tables/node_parts.hpp"
#include "node/growth_watch.hpp"

namespace troupe::groups {

/// The readiness reason of a node that cannot write; empty if it can.
std::string_view disk_fault(const actors::disk_room& room, clock::time_point now);

class disk_keeper {
 public:
  using prober = std::function<persistence::status()>;

  void start(caf::actor_system& system, node_parts node, prober probe, growth_watch growth);
  void stop() {
    loop_.stop_and_wait();
    compactor_.stop_and_wait();
  }
  /// Calls `done` after a probe that begins after this call; never if the disk hangs.
  void after_probe(std::function<void()> done);

 private:
  using waiters = std::vector<std::function<void()>>;

  /// Used only by the loop.
  clock::time_point probe_at_{};
  actors::loop_actor loop_{"disk_keeper", actors::loop_actor::runs::detached};
  actors::inbox<waiters> waiting_{loop_};
  /// A compaction can take minutes, and must not delay the probes.
  actors::loop_actor compactor_{"disk_compactor", actors::loop_actor::runs::detached};
};

}  // namespace troupe::groups
