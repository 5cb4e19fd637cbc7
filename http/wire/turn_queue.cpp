#include "http/wire/turn_queue.hpp"

#include <utility>

#include "actors/contained.hpp"

namespace troupe::http {

turn_queue::turn turn_queue::try_take(std::uint64_t tenant) {
  {
    const std::lock_guard lock(mutex_);
    const bool is_free = taken_.total() < turns_ && waiting_.empty();
    if (!is_free && (taken_.total() >= 2 * turns_ || !taken_.gives_way_to(tenant))) return nullptr;
    taken_.add(tenant);
  }
  return make_turn(tenant);
}

turn_queue::ticket turn_queue::wait(std::function<void(turn)> granted, std::uint64_t tenant) {
  std::unique_lock lock(mutex_);
  const ticket given{tenant, next_number_++};
  waiting_.emplace(given, std::move(granted));
  grant(std::move(lock));
  return given;
}

bool turn_queue::cancel(ticket which) {
  decltype(waiting_)::node_type dropped;  // destroyed without the lock
  const std::lock_guard lock(mutex_);
  dropped = waiting_.extract(which);
  return !dropped.empty();
}

void turn_queue::clear() {
  decltype(waiting_) dropped;
  const std::lock_guard lock(mutex_);
  dropped.swap(waiting_);
}

turn_queue::turn turn_queue::make_turn(std::uint64_t tenant) {
  return {this, [self = shared_from_this(), tenant](void* /*queue*/) {
            std::unique_lock lock(self->mutex_);
            self->taken_.remove(tenant);
            self->grant(std::move(lock));
          }};
}

/// A loop, because waiters that end their turn at once would otherwise recurse.
void turn_queue::grant(std::unique_lock<std::mutex> lock) {
  if (std::exchange(is_granting_, true)) return;
  while (taken_.total() < turns_ && !waiting_.empty()) {
    auto at = waiting_.upper_bound({last_tenant_, UINT64_MAX});
    if (at == waiting_.end()) at = waiting_.begin();
    const auto tenant = last_tenant_ = at->first.first;
    taken_.add(tenant);
    auto next = waiting_.extract(at);
    lock.unlock();
    actors::contained("a waiting response", [&] { next.mapped()(make_turn(tenant)); });
    next = {};
    lock.lock();
  }
  is_granting_ = false;
}

}  // namespace troupe::http
