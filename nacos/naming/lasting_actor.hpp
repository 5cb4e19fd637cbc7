// lasting_actor: an actor that is started again when it ends, until it is to stop. Whoever tells it
// something need not know which one runs. Safe from every thread. Knows nothing of what it does.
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
  /// `spawn` is called by start() and when the actor has ended, and never after stop().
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

  /// What is told while there is no actor is lost.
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
    actors::log_error("the {} ended, it starts again", name_);
    start();
  }

  const std::string name_;
  const std::function<Handle()> spawn_;
  std::mutex guard_;
  std::optional<Handle> actor_;
  bool stopped_ = false;
};

}  // namespace troupe::naming
