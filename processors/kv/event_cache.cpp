#include "processors/kv/event_cache.hpp"

#include <algorithm>
#include <iterator>
#include <stdexcept>

#include "durable/shard/queues/event_log.hpp"
#include "processors/kv/store_write.hpp"

namespace troupe::processors::kv {
namespace {

constexpr std::uint64_t block_events = 512;

/// Some consecutive events, starting with the number `from`.
std::vector<std::string> read_stored(const state_view& view, const store_record& stored,
                                     std::uint64_t from, std::uint64_t stop) {
  if (from > stored.shard.last_orphan_event) return read_paged(view, stored, from);
  auto after = stored.shard.cursor;
  after.event = from;
  auto polled = durable::read_events(
      view, stored.shard,
      {.actor = store_address, .after = after, .limit = static_cast<std::uint32_t>(stop - from)});
  std::vector<std::string> found;
  found.reserve(polled.events.size());
  for (auto& one : polled.events) found.push_back(std::move(one.value));
  return found;
}

}  // namespace

void event_cache::block::extend(const state_view& view, const store_record& stored,
                                std::uint64_t stop) {
  const auto sorted = std::ssize(keys);
  while (end() < stop) {
    auto found = read_stored(view, stored, end(), stop);
    // A failed read looks like a missing row, so `stored` and these events may be the wrong ones.
    if (!view.read_status().ok()) throw std::runtime_error("the events cannot be read");
    if (found.empty()) throw std::runtime_error("an event is missing");
    for (std::size_t i = 0; i < found.size() && end() < stop; ++i) {
      const auto number = end();
      const auto changed = keys_of_event(events.emplace_back(std::move(found[i])));
      if (!changed) throw std::runtime_error("an event is corrupt: " + changed.error().message);
      for (const auto key : *changed) keys.emplace_back(key, number);
    }
  }
  std::sort(keys.begin() + sorted, keys.end());
  std::inplace_merge(keys.begin(), keys.begin() + sorted, keys.end());
}

std::vector<std::uint64_t> event_cache::block::numbers_of(const watched_keys& watched,
                                                          std::uint64_t from,
                                                          std::uint64_t stop) const {
  std::vector<std::uint64_t> numbers;
  auto at = std::ranges::lower_bound(keys, std::pair(watched.prefix, from));
  for (; at != keys.end() && watched.contains(at->first); ++at) {
    if (at->second >= from && at->second < stop) numbers.push_back(at->second);
  }
  std::ranges::sort(numbers);
  numbers.erase(std::ranges::unique(numbers).begin(), numbers.end());
  return numbers;
}

void event_cache::drop_outdated(const durable::shard_record& stored) {
  const auto& now = stored.cursor;
  if (is_invalid_.exchange(false) || now.epoch != epoch_ || now.history != history_) {
    blocks_.clear();
  }
  epoch_ = now.epoch;
  history_ = now.history;

  const auto oldest = durable::oldest_event(stored);
  while (!blocks_.empty() && blocks_.begin()->second.end() <= oldest) {
    blocks_.erase(blocks_.begin());
  }
  if (blocks_.empty() || blocks_.begin()->second.first >= oldest) return;
  auto& front = blocks_.begin()->second;
  std::erase_if(front.keys, [oldest](const auto& keyed) { return keyed.second < oldest; });
  for (; front.first < oldest; ++front.first) front.events.pop_front();
}

void event_cache::find(const state_view& view, const store_record& stored, std::uint64_t from,
                       const watched_keys& watched, const visitor& visit) {
  const auto& shard = stored.shard;
  const std::lock_guard lock(mutex_);
  drop_outdated(shard);
  while (from < shard.cursor.event) {
    const auto start = from - from % block_events;
    const auto stop = std::min(start + block_events, shard.cursor.event);
    auto& current = blocks_[start];
    try {
      // This view may have events that a newer one has dropped.
      if (current.events.empty() || from < current.first) {
        current = {.first = std::max(start, durable::oldest_event(shard))};
      }
      current.extend(view, stored, stop);
    } catch (...) {
      blocks_.erase(start);
      throw;
    }
    for (const auto number : current.numbers_of(watched, from, stop)) {
      if (!visit(number, current.events[number - current.first])) return;
    }
    from = stop;
  }
}

}  // namespace troupe::processors::kv
