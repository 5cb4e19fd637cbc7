#include "groups/requests/waiting_queries.hpp"

#include <utility>

namespace troupe::groups {
namespace {

error node_is_stopping() {
  return {error_code::shutting_down, "the node is stopping", {}};
}

}  // namespace

actors::promise_ptr waiting_queries::admit(std::size_t bytes, completion done,
                                           actors::shared_error if_dropped) {
  // First all that can fail, and without the lock, which a promise takes when it is completed.
  std::list<std::weak_ptr<actors::promise>> own(1);
  const auto is_placed = std::make_shared<bool>(false);
  auto leave = [self = shared_from_this(), place = own.begin(), is_placed, bytes,
                done = std::move(done)](result r) {
    if (*is_placed) {
      const std::lock_guard lock(self->guard_);
      self->waiting_.erase(place);
      self->bytes_ -= bytes;
    }
    done(std::move(r));
  };
  auto promised = std::make_shared<actors::promise>(std::move(leave), std::move(if_dropped));
  own.front() = promised;

  std::unique_lock lock(guard_);
  const bool is_draining = is_draining_;
  if (!is_draining && waiting_.size() < count_max && bytes_ + bytes <= bytes_max) {
    waiting_.splice(waiting_.end(), own);
    bytes_ += bytes;
    *is_placed = true;
    return promised;
  }
  lock.unlock();
  promised->fail(is_draining ? node_is_stopping()
                             : error{error_code::overloaded,
                                     "a node holds at most 10,000 queries that wait for an index, "
                                     "with 64 MiB in total",
                                     {}});
  return nullptr;
}

void waiting_queries::drain() {
  std::unique_lock lock(guard_);
  is_draining_ = true;
  const auto all = waiting_;
  lock.unlock();
  for (const auto& one : all) {
    if (const auto promised = one.lock()) promised->fail(node_is_stopping());
  }
}

}  // namespace troupe::groups
