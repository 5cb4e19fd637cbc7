// processor_children: ends the actors that a user's processor actor has spawned, directly or not,
// when that actor exits. Independent of where they run.
//
// CAF's links would not do: they also end the processor when a child fails, and an actor may ignore
// them. Thread-safe. Bound: one entry per live actor, which does not keep it alive.
#pragma once

#include <caf/abstract_actor.hpp>
#include <caf/actor_control_block.hpp>
#include <map>
#include <mutex>

namespace troupe::actors {

/// Must outlive the actors. Add each before it first runs.
class processor_children {
 public:
  void add_processor(caf::abstract_actor& processor);
  /// `parent` is a processor or a child. If its processor has exited, `child` is ended at once.
  void add_child(caf::actor_id parent, caf::abstract_actor& child);

 private:
  void processor_exited(caf::actor_id processor);
  void child_exited(caf::actor_id child);

  std::mutex guard_;
  /// Both hold only the processors that are alive, and their children. A processor maps to itself.
  std::map<caf::actor_id, caf::actor_id> processor_of_;
  std::map<caf::actor_id, std::map<caf::actor_id, caf::weak_actor_ptr>> children_of_;
};

}  // namespace troupe::actors
