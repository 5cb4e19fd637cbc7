// lasting_actor: restarts an actor whenever it exits, until stop() is called. Senders need not know
// which incarnation is running. Thread-safe. Independent of what the actor does.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "actors/caf.hpp"
#include "actors/logging.hpp"

namespace troupe::naming {

template <class Handle>
class lasting_actor : public std::enable_shared_from_this<lasting_actor<Handle>> {
 public:
  /// `spawn` is called by start() and after each exit, but never after stop().
  lasting_actor(std::string name, std::function<Handle()> spawn)
      : name_(std::move(name)), spawn_(std::move(spawn)) {}

  void start() {
    std::unique_lock lock(guard_);
    if (stopped_) return;
    const auto fresh = spawn_();
    actor_ = fresh;
    lock.unlock();
    fresh->attach_functor([weak = this->weak_from_this()](const caf::error&) {
      if (const auto self = weak.lock()) self->ended();
    });
  }

  /// A message sent while no actor is running is dropped.
  template <class Message>
  void tell(Message&& m) {
    const std::lock_guard lock(guard_);
    if (actor_) actors::send(*actor_, std::forward<Message>(m));
  }

  void stop() {
    const std::lock_guard lock(guard_);
    stopped_ = true;
    if (actor_) actors::stop(*actor_);
    actor_.reset();
  }

 private:
  void ended() {
    {
      const std::lock_guard lock(guard_);
      if (stopped_) return;
    }
    actors::log_error("the {} exited; restarting it", name_);
    start();
  }

  const std::string name_;
  const std::function<Handle()> spawn_;
  std::mutex guard_;
  std::optional<Handle> actor_;
  bool stopped_ = false;
};

}  // namespace troupe::naming
