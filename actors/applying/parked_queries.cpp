#include "actors/applying/parked_queries.hpp"

#include <mutex>

namespace troupe::actors {

struct parked_queries::abandoned_keys {
  std::function<void()> notify;
  std::mutex guard;
  std::vector<key> keys;
};

void parked_queries::on_abandoned(std::function<void()> notify) {
  abandoned_ = std::make_shared<abandoned_keys>(std::move(notify));
}

void parked_queries::add(raft::log_index needed, waiting_query query) {
  const key at{needed, ++last_number_};
  query.done->on_abandoned([abandoned = abandoned_, at] {
    std::unique_lock lock(abandoned->guard);
    abandoned->keys.push_back(at);
    if (abandoned->keys.size() > 1) return;
    lock.unlock();
    abandoned->notify();
  });
  deadlines_.emplace(query.deadline, at);
  queries_.emplace(at, std::move(query));
}

std::vector<waiting_query> parked_queries::take_ready(raft::log_index applied) {
  std::vector<waiting_query> ready;
  while (!empty() && first_needed() <= applied) ready.push_back(take(queries_.begin()->first));
  return ready;
}

std::vector<parked_queries::parked> parked_queries::take_late(clock::time_point now) {
  std::vector<parked> late;
  while (!empty() && first_deadline() <= now) {
    const auto at = deadlines_.begin()->second;
    late.push_back({at.first, take(at)});
  }
  return late;
}

void parked_queries::drop_abandoned() {
  std::unique_lock lock(abandoned_->guard);
  const auto keys = std::exchange(abandoned_->keys, {});
  lock.unlock();
  for (const auto& at : keys) {
    if (queries_.contains(at)) take(at);
  }
}

void parked_queries::drop_if(const std::function<bool(const waiting_query&)>& is_dropped) {
  for (auto next = queries_.begin(); next != queries_.end();) {
    const auto& [at, query] = *next++;
    if (is_dropped(query)) take(at);
  }
}

waiting_query parked_queries::take(key at) {
  auto query = std::move(queries_.extract(at).mapped());
  deadlines_.erase({query.deadline, at});
  return query;
}

}  // namespace troupe::actors
