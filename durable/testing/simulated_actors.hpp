// simulated_actors: the CAF actors of one simulated replica, over all restarts: a processor actor
// and whatever it spawns. They run only inside run(), and their timers follow virtual time.
// Independent of Raft, and of what the messages mean.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "actors/messages.hpp"
#include "troupe/kinds.hpp"

namespace troupe::durable {

class simulated_cluster;

class simulated_actors {
 public:
  /// `woken` is called when an actor gets a message outside run(), and must only add an event.
  simulated_actors(simulated_cluster& cluster, std::function<void()> woken);
  ~simulated_actors();
  simulated_actors(const simulated_actors&) = delete;
  simulated_actors& operator=(const simulated_actors&) = delete;

  /// Replaces all actors by a new processor.
  void spawn(const kind_definition& defined, const group_context& group,
             const std::shared_ptr<persistence::group_state>& data);
  /// Ends all actors, without another message for any of them.
  void kill();

  /// `done` is called inside run(), unless the processor exits first.
  void apply(actors::apply_batch batch, std::function<void(actors::apply_done)> done);
  [[nodiscard]] const actors::processor_actor& processor() const { return processor_; }

  /// Returns true if the processor has exited in this call. The other actors then end too.
  [[nodiscard]] bool run();
  /// When run() has more to do, unless an actor is woken earlier.
  [[nodiscard]] std::chrono::milliseconds until_due() const;

 private:
  class stepped_scheduler;

  void set_clock();

  simulated_cluster& cluster_;
  caf::actor_system_config config_;
  std::unique_ptr<caf::actor_system> system_;
  stepped_scheduler* scheduler_ = nullptr;  ///< `system_` owns it
  std::shared_ptr<groups::query_pool> pool_;
  actors::processor_actor processor_;
  std::string last_exit_;  ///< the reason, which is printed only when it changes
  bool has_exited_ = false;
};

}  // namespace troupe::durable
