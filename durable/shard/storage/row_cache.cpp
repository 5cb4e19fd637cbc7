#include "durable/shard/storage/row_cache.hpp"

#include <algorithm>
#include <utility>

#include "codec/checksum.hpp"
#include "codec/prefetch.hpp"

namespace troupe::durable {
namespace {

/// What the allocator adds to a row, on average.
constexpr std::size_t allocation_bytes = 16;

std::uint32_t hash_of_row(std::string_view key) {
  return static_cast<std::uint32_t>(codec::checksum64(key));
}

}  // namespace

row_cache::row* row_cache::slot_of(std::string_view key, std::uint32_t hash) {
  for (auto& r : sets_[hash & (sets_.size() - 1)]) {
    if (r.hash == hash && r.bytes && std::string_view(r.bytes.get(), r.key_bytes) == key) return &r;
  }
  return nullptr;
}

std::optional<std::string_view> row_cache::find(std::string_view key) {
  const auto* found = slot_of(key, hash_of_row(key));
  if (found == nullptr) return std::nullopt;
  return std::string_view(found->bytes.get() + found->key_bytes, found->value_bytes);
}

void row_cache::store(std::string_view key, std::string_view value) {
  const auto hash = hash_of_row(key);
  if (auto* old = slot_of(key, hash)) {
    if (old->value_bytes == value.size()) {
      std::ranges::copy(value, old->bytes.get() + old->key_bytes);
      return;
    }
    evict(*old);
  }
  const auto size = key.size() + value.size();
  if (size > row_bytes_max) return;
  auto copy = std::make_unique_for_overwrite<char[]>(size);
  std::ranges::copy(value, std::ranges::copy(key, copy.get()).out);
  free_slot(hash) = {hash, static_cast<std::uint16_t>(key.size()),
                     static_cast<std::uint16_t>(value.size()), std::move(copy)};
  row_bytes_ += allocation_bytes + size;
  for (; row_bytes_ > 0 && bytes() > bytes_max_; ++next_victim_) {
    evict(sets_[next_victim_ / ways % sets_.size()][next_victim_ % ways]);
  }
}

void row_cache::erase(std::string_view key) {
  if (auto* old = slot_of(key, hash_of_row(key))) evict(*old);
}

void row_cache::clear() {
  *this = row_cache(bytes_max_);
}

std::uint32_t row_cache::prefetch_set(std::string_view key) const {
  const auto hash = hash_of_row(key);
  const void* const set = &sets_[hash & (sets_.size() - 1)];
  codec::prefetch({static_cast<const char*>(set), sizeof(row_set)});
  return hash;
}

void row_cache::prefetch_row(std::uint32_t hash) const {
  for (const auto& r : sets_[hash & (sets_.size() - 1)]) {
    if (r.hash != hash || !r.bytes) continue;
    const std::string_view stored(r.bytes.get(), std::size_t{r.key_bytes} + r.value_bytes);
    codec::prefetch(stored);
    __builtin_prefetch(stored.data() + stored.size());  // even a short row may span two lines
    return;
  }
}

row_cache::row& row_cache::free_slot(std::uint32_t hash) {
  for (;; grow()) {
    auto& set = sets_[hash & (sets_.size() - 1)];
    for (auto& r : set) {
      if (!r.bytes) return r;
    }
    // The sets may take a quarter of the budget.
    if (2 * sets_.size() * sizeof(row_set) <= bytes_max_ / 4) continue;
    auto& victim = set[next_victim_++ % ways];
    evict(victim);
    return victim;
  }
}

/// Each set splits in two, so a row can keep its way.
void row_cache::grow() {
  const auto before = sets_.size();
  sets_.resize(2 * before);
  for (std::size_t set = 0; set < before; ++set) {
    for (std::size_t way = 0; way < ways; ++way) {
      auto& r = sets_[set][way];
      if ((r.hash & before) != 0) sets_[before + set][way] = std::move(r);
    }
  }
}

void row_cache::evict(row& victim) {
  if (!victim.bytes) return;
  row_bytes_ -= allocation_bytes + victim.key_bytes + victim.value_bytes;
  victim.bytes.reset();
}

}  // namespace troupe::durable
