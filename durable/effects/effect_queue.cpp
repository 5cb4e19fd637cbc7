#include "durable/effects/effect_queue.hpp"

#include <algorithm>

#include "durable/protocol.hpp"

namespace troupe::durable {

void effect_queue::add(std::uint64_t id, std::uint64_t actor) {
  const auto [at, is_new] = places_.try_emplace(id);
  if (!is_new) return;
  auto& round = last_rounds_[actor];
  round = std::max(round, round_) + 1;
  at->second = {round, actor, false};
  first_attempts_.emplace(round, id);
}

void effect_queue::add_retry(std::uint64_t id, std::uint64_t due_ms) {
  if (places_.try_emplace(id, place{due_ms, 0, true}).second) retries_.emplace(due_ms, id);
}

void effect_queue::remove(std::uint64_t id) {
  const auto removed = places_.extract(id).mapped();
  (removed.is_retry ? retries_ : first_attempts_).erase({removed.order, id});
  if (removed.is_retry) return;
  const auto last = last_rounds_.find(removed.actor);
  if (last != last_rounds_.end() && last->second == removed.order) last_rounds_.erase(last);
}

std::uint64_t effect_queue::pop(std::uint64_t now_ms) {
  const bool is_retry_due = !retries_.empty() && retries_.begin()->first <= now_ms;
  const bool is_retry = is_retry_due && (is_turn_of_retries_ || first_attempts_.empty());
  is_turn_of_retries_ = !is_retry;
  const auto [order, id] = *(is_retry ? retries_ : first_attempts_).begin();
  if (!is_retry) round_ = order;
  remove(id);
  return id;
}

std::size_t effect_queue::ready(std::uint64_t now_ms, std::size_t at_most) const {
  auto count = std::min(first_attempts_.size(), at_most);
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
  return found != places_.end() && found->second.is_retry ? found->second.order : 0;
}

std::vector<std::uint64_t> effect_queue::ids_in(std::uint64_t from, std::uint64_t to) const {
  std::vector<std::uint64_t> ids;
  for (auto at = places_.lower_bound(from); at != places_.end() && at->first < to; ++at) {
    ids.push_back(at->first);
  }
  return ids;
}

}  // namespace troupe::durable
