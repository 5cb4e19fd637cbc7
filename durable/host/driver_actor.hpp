// driver_actor: gives a shard's background work its turns on the node's I/O threads, one at a time.
// Independent of that work. Thread-safe.
//
//   accepts  flush   from wake()
//            woken   from itself, when the time that the last turn asked for has come
//   blocks   no
//   bound    one flush, and the pending wake-ups of the last pause_max
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>

#include "actors/messages.hpp"
#include "actors/published.hpp"

namespace troupe::durable {

/// Create it with std::make_shared.
class driver_actor : public std::enable_shared_from_this<driver_actor> {
 public:
  static constexpr std::chrono::milliseconds pause_max{2'000};
  /// Returns the time until the next turn. Beyond pause_max, only wake() gives one. It must not
  /// throw.
  using turn = std::function<std::chrono::milliseconds()>;

  /// The actor keeps `work` until stop().
  void start(caf::actor_system& system, turn work);
  /// Asks for a turn soon. Does nothing before start() and after stop().
  void wake();
  void stop();

 private:
  using handle = caf::typed_actor<caf::reacts_to<actors::flush>, caf::reacts_to<actors::woken>>;
  struct state;
  static handle::behavior_type make(handle::stateful_pointer<state> self,
                                    std::shared_ptr<driver_actor> owner, turn work);

  actors::published<handle> actor_;
  std::atomic<bool> is_woken_{true};  ///< a turn will begin, so wake() need not send anything
};

}  // namespace troupe::durable
