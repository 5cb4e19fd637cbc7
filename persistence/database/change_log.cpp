// change_log: see the header.
#include "persistence/database/change_log.hpp"

#include <algorithm>
#include <array>
#include <compare>
#include <cstring>
#include <functional>
#include <string>
#include <utility>

#include "codec/big_endian.hpp"
#include "codec/checksum.hpp"
#include "codec/prefetch.hpp"

namespace troupe::persistence {
namespace {

/// Small, because the unused end of each batch's last buffer counts as held.
constexpr std::size_t buffer_max = 16U << 10U;
/// How many changes lie between two steps of prefetch_newest().
constexpr std::size_t prefetch_step = 6;
constexpr std::size_t prefetch_lead = 3 * prefetch_step;

/// After this so many more elements go in without memory that may be refused.
template <class Element>
void make_room(std::vector<Element>& in, std::size_t more) {
  const auto needed = in.size() + more;
  if (needed > in.capacity()) in.reserve(std::max(needed, 2 * in.capacity()));
}

std::uint32_t hash_of_key(std::string_view key) {
  return static_cast<std::uint32_t>(codec::checksum64(key)) | 1U << 31U;
}

std::uint8_t section_of(std::string_view key) {
  constexpr auto offset = change_log::section_offset;
  return key.size() > offset ? static_cast<std::uint8_t>(key[offset]) : 0;
}

/// At least those of all keys in [start, end).
std::bitset<256> sections_in(std::string_view start, std::string_view end) {
  constexpr auto offset = change_log::section_offset;
  std::bitset<256> sections;
  if (start.substr(0, offset) != end.substr(0, offset)) return sections.set();
  sections.set(section_of(start));
  for (auto s = section_of(start); s < section_of(end); ++s) sections.set(s);
  if (end.size() > offset + 1) sections.set(section_of(end));
  return sections;
}

std::size_t common_key_bytes(const std::vector<change>& changes) {
  auto common = changes.empty() ? std::string_view() : changes.front().key();
  for (const auto& c : changes) {
    while (!c.key().starts_with(common)) common.remove_suffix(1);
  }
  return common.size();
}

/// Keys are scattered over the buffers, so reading one misses the CPU's cache. Most comparisons
/// need only a copy of the first bytes in which the keys can differ.
std::vector<change> sorted_by_key(const std::vector<change>& changes) {
  struct entry {
    std::array<std::uint64_t, 3> head;
    const change* of;
  };
  const auto common = common_key_bytes(changes);
  std::vector<entry> entries;
  entries.reserve(changes.size());
  for (const auto& c : changes) {
    std::array<char, sizeof(entry::head)> bytes{};
    c.key().copy(bytes.data(), bytes.size(), common);
    const auto word = [&](std::size_t n) {
      return codec::load_big_endian<std::uint64_t>(&bytes[n * sizeof(std::uint64_t)]);
    };
    entries.push_back({{word(0), word(1), word(2)}, &c});
  }
  std::sort(entries.begin(), entries.end(), [](const entry& a, const entry& b) {
    const auto order = a.head <=> b.head;
    return std::is_eq(order) ? a.of->key() < b.of->key() : std::is_lt(order);
  });
  std::vector<change> sorted;
  sorted.reserve(entries.size());
  for (const auto& e : entries) sorted.push_back(*e.of);
  return sorted;
}

}  // namespace

std::size_t change_log::key_table::slot_of(std::string_view key, std::uint32_t hash) const {
  const auto mask = slots_.size() - 1;
  for (auto i = hash & mask;; i = (i + 1) & mask) {
    const auto& s = slots_[i];
    if (s.hash == 0) return i;
    if (s.hash == hash && s.at != no_position && changes_[s.at].key() == key) return i;
  }
}

change_log::position change_log::key_table::find(std::string_view key) const {
  return slots_.empty() ? no_position : slots_[slot_of(key, hash_of_key(key))].at;
}

change_log::position change_log::key_table::find(const change& of_key) const {
  return slots_.empty() ? no_position : slots_[slot_of(of_key.key(), of_key.key_hash)].at;
}

change_log::position change_log::key_table::guess(const change& of_key) const {
  if (slots_.empty()) return no_position;
  const auto mask = slots_.size() - 1;
  auto i = of_key.key_hash & mask;
  while (slots_[i].hash != 0 && slots_[i].hash != of_key.key_hash) i = (i + 1) & mask;
  return slots_[i].at;
}

void change_log::key_table::prefetch(const change& of_key) const {
  if (!slots_.empty()) __builtin_prefetch(&slots_[of_key.key_hash & (slots_.size() - 1)]);
}

void change_log::key_table::reserve(std::size_t keys) {
  while (2 * (used_ + keys) > slots_.size()) grow();
}

change_log::position change_log::key_table::exchange(const change& of_key, position next) {
  const auto key = of_key.key();
  const auto hash = of_key.key_hash;
  if (2 * used_ >= slots_.size() && find(key) == no_position) grow();
  auto& s = slots_[slot_of(key, hash)];
  if (std::exchange(s.hash, hash) == 0) ++used_;
  return std::exchange(s.at, next);
}

void change_log::key_table::grow() {
  constexpr std::size_t slots_min = 16;
  std::vector<slot> larger(std::max(slots_min, 2 * slots_.size()));
  const auto mask = larger.size() - 1;
  used_ = 0;
  for (const auto& s : slots_) {
    if (s.at == no_position) continue;
    auto i = s.hash & mask;
    while (larger[i].hash != 0) i = (i + 1) & mask;
    larger[i] = s;
    ++used_;
  }
  slots_ = std::move(larger);
}

void change_log::key_table::clear() {
  slots_.clear();
  used_ = 0;
}

bool change_log::order::operator()(position a, position b) const {
  const int compared = (*changes)[a].key().compare((*changes)[b].key());
  return compared != 0 ? compared < 0 : a < b;
}

bool change_log::order::operator()(position a, const probe& b) const {
  const int compared = (*changes)[a].key().compare(b.key);
  return compared != 0 ? compared < 0 : a < b.behind;
}

bool change_log::order::operator()(const probe& a, position b) const {
  const int compared = a.key.compare((*changes)[b].key());
  return compared != 0 ? compared < 0 : a.behind <= b;
}

bool change_log::buffer::has(const change& c) const {
  return std::less_equal<>()(bytes.get(), c.bytes) && std::less<>()(c.bytes, bytes.get() + size);
}

char* change_log::room_for(std::size_t bytes) {
  if (bytes > free_bytes_) {
    const auto size = std::max(bytes, next_buffer_);
    buffers_.push_back({std::shared_ptr<char[]>(new char[size]), size});
    next_buffer_ = std::min(next_buffer_ * 4, buffer_max);
    free_ = buffers_.back().bytes.get();
    free_bytes_ = size;
    buffer_bytes_ += size;
  }
  free_bytes_ -= bytes;
  codec::prefetch({free_ + bytes, std::min(bytes, free_bytes_)});  // for the next change
  return std::exchange(free_, free_ + bytes);
}

void change_log::add(std::string_view prefix, std::string_view key, std::string_view value,
                     bool is_erased) {
  const auto key_bytes = prefix.size() + key.size();
  char* const at = room_for(key_bytes + value.size());
  auto* const end = std::copy(key.begin(), key.end(), std::copy(prefix.begin(), prefix.end(), at));
  std::copy(value.begin(), value.end(), end);
  changes_.push_back({at, static_cast<std::uint32_t>(key_bytes),
                      static_cast<std::uint32_t>(value.size()), is_erased,
                      section_of({at, key_bytes}), hash_of_key({at, key_bytes})});
}

void change_log::put(std::string_view prefix, std::string_view key, std::string_view value) {
  add(prefix, key, value, false);
}

void change_log::erase(std::string_view prefix, std::string_view key) {
  add(prefix, key, {}, true);
}

void change_log::discard(std::string_view prefix, std::string_view key) {
  make_room(discards_, 1);
  erase(prefix, key);
  discards_.push_back(static_cast<position>(changes_.size() - 1));
}

void change_log::truncate(std::size_t count) {
  while (!discards_.empty() && discards_.back() >= count) discards_.pop_back();
  for (; indexed_ > count; --indexed_) index_.erase(static_cast<position>(indexed_ - 1));
  for (; previous_.size() > count; previous_.pop_back()) {
    latest_.exchange(changes_[previous_.size() - 1], previous_.back());
  }
  changes_.resize(std::min(count, changes_.size()));
}

void change_log::append(change_log& later) {
  const std::lock_guard guard(mutex_);
  // First of all: where memory is short, all of it is taken over or nothing.
  make_room(changes_, later.changes_.size());
  make_room(buffers_, later.buffers_.size());
  make_room(discards_, later.discards_.size());
  for (const auto at : later.discards_) {
    discards_.push_back(static_cast<position>(changes_.size() + at));
  }
  changes_.insert(changes_.end(), later.changes_.begin(), later.changes_.end());
  std::move(later.buffers_.begin(), later.buffers_.end(), std::back_inserter(buffers_));
  buffer_bytes_ += later.buffer_bytes_;
  // What is free lies in a buffer that is no longer the last one.
  free_bytes_ = 0;
  later.clear();
}

void change_log::merge(change_log& later) {
  // A discard's position among the changes matters.
  if (shares_buffers_ || !discards_.empty() || !later.discards_.empty()) return append(later);
  const std::lock_guard guard(mutex_);
  const auto& added = later.changes_;
  // Nothing below these lines can fail.
  build_table();
  make_room(changes_, added.size());
  make_room(previous_, added.size());
  make_room(buffers_, later.buffers_.size());
  latest_.reserve(added.size());

  // A change that overwrites none moves to the free end of this log's last buffer. If it does not
  // fit, this log takes the buffer that it is in, and moves it to the start. Later changes in that
  // buffer lie behind it, so they fit too, and none is overwritten before it has moved.
  auto in = later.buffers_.begin();
  for (std::size_t round = 0; round < added.size() + prefetch_lead; ++round) {
    prefetch_newest(added, round);
    if (round < prefetch_lead || overwrite(added[round - prefetch_lead])) continue;
    auto c = added[round - prefetch_lead];
    if (const auto size = std::size_t{c.key_bytes} + c.value_bytes; size > 0) {
      if (size > free_bytes_) {
        while (!in->has(c)) ++in;
        buffers_.push_back(*in);
        buffer_bytes_ += in->size;
        free_ = in->bytes.get();
        free_bytes_ = in->size;
      }
      if (free_ != c.bytes) std::memmove(free_, c.bytes, size);
      c.bytes = std::exchange(free_, free_ + size);
      free_bytes_ -= size;
    }
    changes_.push_back(c);
    previous_.push_back(latest_.exchange(c, static_cast<position>(changes_.size() - 1)));
  }
  later.clear();
}

/// Finding a key's newest value misses the CPU's cache three times: in the table, in changes_ and
/// in a buffer. Each round takes each step for another key, so the waits overlap with the copying.
void change_log::prefetch_newest(std::span<const change> of_keys, std::size_t round) const {
  const auto newest_after = [&](std::size_t steps) {
    const auto behind = steps * prefetch_step;
    const bool has_key = round >= behind && round - behind < of_keys.size();
    const auto at = has_key ? latest_.guess(of_keys[round - behind]) : no_position;
    return at == no_position ? nullptr : &changes_[at];
  };
  if (round < of_keys.size()) latest_.prefetch(of_keys[round]);
  if (const auto* old = newest_after(1)) __builtin_prefetch(old);
  if (const auto* old = newest_after(2)) {
    codec::prefetch({old->bytes, std::size_t{old->key_bytes} + old->value_bytes});
  }
}

bool change_log::overwrite(const change& newer) {
  const auto at = latest_.find(newer);
  if (at == no_position) return false;
  const auto& old = changes_[at];
  if (old.is_erased != newer.is_erased || old.value_bytes != newer.value_bytes) return false;
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast): it lies in one of this log's buffers
  newer.value().copy(const_cast<char*>(old.value().data()), old.value_bytes);
  return true;
}

void change_log::clear() {
  index_.clear();
  indexed_ = 0;
  latest_.clear();
  previous_.clear();
  was_searched_ = false;
  truncate(0);
  buffers_.clear();
  buffer_bytes_ = 0;
  free_bytes_ = 0;
}

std::size_t change_log::size() const {
  const std::lock_guard guard(mutex_);
  return changes_.size();
}

std::uint64_t change_log::bytes() const {
  const std::lock_guard guard(mutex_);
  constexpr std::size_t table_bytes = 24;  // for each change, in latest_ and previous_
  return buffer_bytes_ + changes_.size() * (sizeof(change) + table_bytes);
}

bool change_log::was_searched() const {
  const std::lock_guard guard(mutex_);
  return was_searched_;
}

std::vector<std::string> change_log::discarded(std::size_t seen) const {
  const std::lock_guard guard(mutex_);
  std::vector<std::string> keys;
  for (const auto at : discards_) {
    if (at < seen) keys.emplace_back(changes_[at].key());
  }
  return keys;
}

void change_log::build_index(std::string_view start, std::string_view end) const {
  const auto add_if_in = [this](const auto& sections, std::size_t at) {
    if (sections[changes_[at].section]) index_.insert(static_cast<position>(at));
  };
  if (const auto added = sections_in(start, end) & ~indexed_sections_; added.any()) {
    for (std::size_t at = 0; at < indexed_; ++at) add_if_in(added, at);
    indexed_sections_ |= added;
  }
  for (; indexed_ < changes_.size(); ++indexed_) add_if_in(indexed_sections_, indexed_);
}

void change_log::build_table() const {
  make_room(previous_, changes_.size() - previous_.size());
  for (auto next = static_cast<position>(previous_.size()); next < changes_.size(); ++next) {
    previous_.push_back(latest_.exchange(changes_[next], next));
  }
}

std::optional<change> change_log::find(std::string_view key, std::size_t seen) const {
  const std::lock_guard guard(mutex_);
  was_searched_ = true;
  build_table();
  auto at = latest_.find(key);
  while (at != no_position && at >= seen) at = previous_[at];
  return at == no_position ? std::nullopt : std::optional(changes_[at]);
}

std::vector<change> change_log::range(std::string_view start, std::string_view end,
                                      std::size_t seen, std::size_t count_max) const {
  const std::lock_guard guard(mutex_);
  build_index(start, end);
  std::vector<change> found;
  // Most keys have one or two changes, but a hot one has thousands.
  const auto advance = [this](auto at, const probe& to) {
    constexpr int steps_max = 8;
    for (int steps = 0; steps < steps_max; ++steps, ++at) {
      if (at == index_.end() || !index_.key_comp()(*at, to)) return at;
    }
    return index_.lower_bound(to);
  };
  auto at = index_.lower_bound(probe{start, 0});
  while (at != index_.end() && found.size() < count_max && changes_[*at].key() < end) {
    const auto key = changes_[*at].key();
    const auto unseen = advance(at, {key, seen});
    if (unseen != at) found.push_back(changes_[*std::prev(unseen)]);
    at = advance(unseen, {key, SIZE_MAX});
  }
  return found;
}

std::vector<change> change_log::reverse_range(std::string_view start, std::string_view end,
                                              std::size_t seen, std::size_t count_max) const {
  const std::lock_guard guard(mutex_);
  build_index(start, end);
  std::vector<change> found;
  auto at = index_.lower_bound(probe{end, 0});
  while (at != index_.begin() && found.size() < count_max) {
    --at;
    const auto& c = changes_[*at];
    if (c.key() < start) break;
    const bool is_seen = *at < seen;
    if (is_seen) found.push_back(c);
    // Past the key's older changes, or past those that are not seen.
    at = index_.lower_bound(probe{c.key(), is_seen ? 0 : seen});
  }
  return found;
}

std::vector<change> change_log::newest() const {
  key_table known(changes_);
  std::vector<change> last;
  for (auto at = static_cast<position>(changes_.size()); at-- > 0;) {
    constexpr position ahead = 16;  // the keys have left the CPU's cache since they were written
    if (at >= ahead) {
      codec::prefetch(changes_[at - ahead].key());
    }
    if (known.exchange(changes_[at], at) == no_position) last.push_back(changes_[at]);
  }
  return sorted_by_key(last);
}

std::unique_ptr<const change_log> change_log::sorted_copy(std::size_t seen) const {
  auto copy = std::make_unique<change_log>();
  auto& copied = copy->changes_;
  copied.reserve(seen);
  while (copied.size() < seen) {
    constexpr std::size_t changes_per_lock = 1024;
    const auto count = std::min(changes_per_lock, seen - copied.size());
    const std::lock_guard guard(mutex_);
    const auto first = changes_.begin() + std::ssize(copied);
    copied.insert(copied.end(), first, first + static_cast<std::ptrdiff_t>(count));
  }
  copied = copy->newest();
  for (; copy->indexed_ < copied.size(); ++copy->indexed_) {
    copy->index_.insert(copy->index_.end(), static_cast<position>(copy->indexed_));
  }
  copy->indexed_sections_.set();
  return copy;
}

std::shared_ptr<change_log> change_log::without_overwritten() const {
  key_table latest(changes_);
  for (position at = 0; at < changes_.size(); ++at) latest.exchange(changes_[at], at);
  auto kept = std::make_shared<change_log>();
  kept->was_searched_ = was_searched();
  kept->shares_buffers_ = true;
  auto in = buffers_.begin();
  for (position at = 0; at < changes_.size(); ++at) {
    const auto& c = changes_[at];
    if (std::ranges::binary_search(discards_, at)) {
      kept->discards_.push_back(static_cast<position>(kept->changes_.size()));
    } else if (latest.find(c.key()) != at) {
      continue;
    }
    kept->changes_.push_back(c);
    if (c.key_bytes + c.value_bytes == 0) continue;
    while (!in->has(c)) ++in;
    if (!kept->buffers_.empty() && kept->buffers_.back().has(c)) continue;
    kept->buffers_.push_back(*in);
    kept->buffer_bytes_ += in->size;
  }
  return kept;
}

}  // namespace troupe::persistence
