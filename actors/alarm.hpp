// alarm: an actor's one pending wake-up at the node's ticker, shared by all its deadlines. When
// woken, the actor handles what is due and sets the alarm for the rest. Actors without access to
// the ticker use the Nacos module's wake_timer, which only computes delays for CAF's timers.
#pragma once

#include "actors/messages.hpp"

namespace troupe::actors {

class alarm {
 public:
  /// Wakes `self` at `when`, unless an earlier wake-up is already pending.
  template <class Self>
  void set(Self* self, const ticker_actor& ticker, clock::time_point when) {
    if (when >= at_) return;
    at_ = when;
    send(ticker, wake_request{when, woken_actor(typename Self::actor_hdl(self))});
  }
  [[nodiscard]] bool is_set() const { return at_ != clock::time_point::max(); }
  /// Call when woken. A wake-up that was superseded by an earlier one still arrives, harmlessly.
  void rang() { at_ = clock::time_point::max(); }
  /// For an actor that often sets an earlier time. A superseded wake-up leaves the pending one set,
  /// so that the two do not each start a chain of their own.
  void rang(clock::time_point now) {
    if (now >= at_) rang();
  }

 private:
  clock::time_point at_ = clock::time_point::max();
};

}  // namespace troupe::actors
