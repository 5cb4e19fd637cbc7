#include "http/wire/turn_queue.hpp"

#include <utility>

#include "actors/contained.hpp"

namespace troupe::http {

turn_queue::turn turn_queue::try_take() {
  {
    const std::lock_guard lock(mutex_);
    if (free_ == 0 || !waiting_.empty()) return nullptr;
    --free_;
  }
  return make_turn();
}

turn_queue::ticket turn_queue::wait(std::function<void(turn)> granted) {
  std::unique_lock lock(mutex_);
  const auto waiter = next_ticket_++;
  waiting_.emplace(waiter, std::move(granted));
  grant(std::move(lock));
  return waiter;
}

bool turn_queue::cancel(ticket waiter) {
  decltype(waiting_)::node_type dropped;  // destroyed without the lock
  const std::lock_guard lock(mutex_);
  dropped = waiting_.extract(waiter);
  return !dropped.empty();
}

void turn_queue::clear() {
  decltype(waiting_) dropped;
  const std::lock_guard lock(mutex_);
  dropped.swap(waiting_);
}

turn_queue::turn turn_queue::make_turn() {
  return {this, [self = shared_from_this()](void* /*queue*/) {
            std::unique_lock lock(self->mutex_);
            ++self->free_;
            self->grant(std::move(lock));
          }};
}

/// A loop, because waiters that end their turn at once would otherwise recurse.
void turn_queue::grant(std::unique_lock<std::mutex> lock) {
  if (std::exchange(is_granting_, true)) return;
  while (free_ > 0 && !waiting_.empty()) {
    --free_;
    auto next = waiting_.extract(waiting_.begin());
    lock.unlock();
    actors::contained("a waiting response", [&] { next.mapped()(make_turn()); });
    next = {};
    lock.lock();
  }
  is_granting_ = false;
}

}  // namespace troupe::http
