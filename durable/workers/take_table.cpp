#include "durable/workers/take_table.hpp"

#include <utility>

namespace troupe::durable {

waiting_take* take_table::of(const known_worker& worker) {
  return worker.take == 0 ? nullptr : &takes_.at(worker.take);
}

void take_table::add(waiting_take take) {
  take.worker->take = take.change = ++changes_;
  by_change_.emplace(changes_, &takes_.emplace(changes_, std::move(take)).first->second);
}

void take_table::remove(const waiting_take& take) {
  by_change_.erase(take.change);
  takes_.erase(std::exchange(take.worker->take, 0));
}

void take_table::note_change(const known_worker& worker) {
  auto* const take = of(worker);
  if (take == nullptr || take->change > searched_) return;
  auto entry = by_change_.extract(take->change);
  entry.key() = take->change = ++changes_;
  by_change_.insert(by_change_.end(), std::move(entry));
}

waiting_take* take_table::least_loaded(const work_audience& audience, const condition& fits,
                                       std::uint64_t avoided) {
  // The usual case while the workers are busy. It runs for every turn, and allocates nothing.
  if (takes_.size() == 1) {
    auto& only = takes_.begin()->second;
    return fits(only) ? &only : nullptr;
  }
  auto& [last_change, candidates] = searches_[audience];
  for (auto at = by_change_.upper_bound(last_change); at != by_change_.end(); ++at) {
    const auto& take = *at->second;
    candidates.insert({take.worker->work_count + take.reserved, take.worker->take, take.change});
  }
  searched_ = last_change = changes_;
  waiting_take* last_choice = nullptr;
  for (auto at = candidates.begin(); at != candidates.end();) {
    const auto found = by_change_.find(at->change);
    if (found == by_change_.end() || !fits(*found->second)) {
      at = candidates.erase(at);
      continue;
    }
    if (found->second->worker->id != avoided) return found->second;
    last_choice = found->second;
    ++at;
  }
  return last_choice;
}

}  // namespace troupe::durable
