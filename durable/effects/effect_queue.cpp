#include "durable/effects/effect_queue.hpp"

#include <algorithm>

#include "durable/protocol.hpp"

namespace troupe::durable {

void effect_queue::add(std::uint64_t id, const effect_owner& owner) {
  const auto [at, is_new] = places_.try_emplace(id, place{owner});
  if (is_new) at->second.position = first_attempts_.add(owner, id);
}

void effect_queue::add_retry(std::uint64_t id, std::uint64_t due_ms, const effect_owner& owner) {
  if (places_.try_emplace(id, place{owner, true, due_ms}).second) retries_.emplace(due_ms, id);
}

void effect_queue::release_held() {
  while (!retries_.empty() && retries_.rbegin()->first == never_ms) {
    const auto id = retries_.rbegin()->second;
    add_retry(id, 0, remove(id));
  }
}

effect_owner effect_queue::remove(std::uint64_t id) {
  const auto removed = places_.extract(id).mapped();
  if (retries_.erase({removed.due_ms, id}) == 0) {
    (removed.is_retry ? due_retries_ : first_attempts_).remove(removed.owner, removed.position);
  }
  return removed.owner;
}

std::pair<std::uint64_t, effect_owner> effect_queue::pop(std::uint64_t now_ms) {
  while (!retries_.empty() && retries_.begin()->first <= now_ms) {
    const auto id = retries_.extract(retries_.begin()).value().second;
    auto& due = places_.at(id);
    due.position = due_retries_.add(due.owner, id);
  }
  const bool is_retry = !due_retries_.empty() && (is_turn_of_retries_ || first_attempts_.empty());
  is_turn_of_retries_ = !is_retry;
  const auto id = (is_retry ? due_retries_ : first_attempts_).take_turn();
  return {id, remove(id)};
}

std::size_t effect_queue::ready(std::uint64_t now_ms, std::size_t at_most) const {
  auto count = std::min(places_.size() - retries_.size(), at_most);
  for (const auto& [due_ms, id] : retries_) {
    if (count == at_most || due_ms > now_ms) break;
    ++count;
  }
  return count;
}

std::uint64_t effect_queue::next_retry_ms(std::uint64_t now_ms) const {
  const auto next = retries_.lower_bound({now_ms + 1, 0});
  return next == retries_.end() ? never_ms : next->first;
}

std::uint64_t effect_queue::retry_ms(std::uint64_t id) const {
  const auto found = places_.find(id);
  return found == places_.end() || found->second.due_ms == never_ms ? 0 : found->second.due_ms;
}

std::vector<std::uint64_t> effect_queue::ids_in(std::uint64_t from, std::uint64_t to) const {
  std::vector<std::uint64_t> ids;
  for (auto at = places_.lower_bound(from); at != places_.end() && at->first < to; ++at) {
    ids.push_back(at->first);
  }
  return ids;
}

}  // namespace troupe::durable
