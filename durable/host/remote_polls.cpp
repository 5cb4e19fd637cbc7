#include "durable/host/remote_polls.hpp"

#include <utility>

#include "actors/callback.hpp"

namespace troupe::durable {

struct remote_polls::poll {
  poll_query query;
  completion done;
  poll_places::place place;
};

std::function<void()> remote_polls::add(const poll_query& query,
                                        const std::function<void(completion)>& send,
                                        completion done) {
  auto place = places_->take(query);
  if (!place) {
    actors::call_back(done, raft::unexpected(place.error()));
    return {};
  }
  const auto p = std::make_shared<poll>(poll{query, std::move(done), *std::move(place)});
  std::unique_lock lock(mutex_);
  const bool is_released = is_released_;
  if (!is_released) waiting_.insert(p);
  lock.unlock();
  if (is_released) {
    actors::call_back(
        p->done, raft::unexpected(error{error_code::shutting_down, "the node is stopping", {}}));
    return {};
  }
  send([self = shared_from_this(), p](result outcome) { self->finish(p, std::move(outcome)); });
  lock.lock();
  if (!waiting_.contains(p)) return {};  // rejected by a limit on forwarded polls
  return [weak_self = weak_from_this(), weak_poll = std::weak_ptr(p)] {
    const auto self = weak_self.lock();
    const auto held = weak_poll.lock();
    if (self && held) self->finish(held, without_update(held->query));
  };
}

void remote_polls::release() {
  std::unique_lock lock(mutex_);
  is_released_ = true;
  const auto waiting = waiting_;
  lock.unlock();
  for (const auto& p : waiting) finish(p, without_update(p->query));
}

void remote_polls::finish(const poll_ptr& p, result outcome) {
  std::unique_lock lock(mutex_);
  const bool is_first = waiting_.erase(p) != 0;
  lock.unlock();
  if (is_first) actors::call_back(std::exchange(p->done, {}), std::move(outcome));
}

}  // namespace troupe::durable
