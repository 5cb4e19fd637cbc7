#include "persistence/database/hot_rows.hpp"

#include <algorithm>
#include <utility>

#include "codec/checksum.hpp"

namespace troupe::persistence {
namespace {

std::uint32_t hash_of_hot_key(std::string_view key) {
  return static_cast<std::uint32_t>(codec::checksum64(key)) | 1U << 31U;
}

}  // namespace

std::uint64_t hot_rows::row::bytes() const {
  return sizeof(row) + 2 * sizeof(slot) + (outside ? capacity : 0);
}

std::size_t hot_rows::slot_of(std::string_view key, std::uint32_t hash) {
  const auto mask = index_.size() - 1;
  for (auto i = hash & mask;; i = (i + 1) & mask) {
    const auto& s = index_[i];
    if (s.hash == 0 || (s.hash == hash && at(s.row).key() == key)) return i;
  }
}

std::optional<hot_rows::stored_value> hot_rows::find(std::string_view key) {
  key.remove_prefix(prefix_.size());
  const auto& s = index_[slot_of(key, hash_of_hot_key(key))];
  if (s.hash == 0 || at(s.row).state == row_state::unknown) return std::nullopt;
  auto& r = at(s.row);
  r.is_used = true;
  return r.state == row_state::present ? stored_value(r.value()) : stored_value();
}

void hot_rows::remember(std::string_view key, const stored_value& value) {
  // Only commits trim, and a reader may never commit.
  if (bytes_ > 2 * bytes_max_ || (value && is_large(value->size()))) return;
  auto& r = at(claim(key, value ? value->size() : 0));
  if (r.state != row_state::unknown) return;
  set(r, value);
  r.was_read = true;
}

hot_rows::reservation hot_rows::reserve(const change_log& changes) {
  reservation reserved;
  reserved.reserve(changes.all().size());
  for (const auto& c : changes.all()) reserved.push_back(claim(c.key(), c.value_bytes));
  return reserved;
}

void hot_rows::commit(const change_log& changes, const reservation& reserved) noexcept {
  auto id = reserved.begin();
  for (const auto& c : changes.all()) {
    auto& r = at(*id);
    set(r, c.is_erased ? std::nullopt : std::optional(c.value()));
    if (!std::exchange(r.is_dirty, true)) {
      dirty_.push_back(*id);
      dirty_row_bytes_ += r.bytes();
    }
    ++id;
  }
}

void hot_rows::spill(const std::function<void(change_log&)>& take) {
  if (dirty_.empty()) return;
  change_log changes;
  for (const auto id : dirty_) {
    auto& r = at(id);
    r.state == row_state::absent ? changes.erase(prefix_, r.key())
                                 : changes.put(prefix_, r.key(), r.value());
  }
  take(changes);
  for (const auto id : dirty_) {
    auto& r = at(id);
    r.is_dirty = false;
    const bool has_shrunk = r.outside && r.capacity / 4 > r.key_bytes + r.value_bytes + sizeof(row);
    const bool is_over = r.state == row_state::absent && !r.was_read;
    if (is_over || has_shrunk || is_large(r.value_bytes)) remove(id);
  }
  dirty_.clear();
  dirty_row_bytes_ = 0;
}

/// The clock algorithm: a row is evicted if it was not used during a whole turn of the hand.
void hot_rows::trim() noexcept {
  const auto rows = chunks_.size() * chunk_rows;
  for (auto steps = 2 * rows; steps > 0 && bytes_ > bytes_max_; --steps) {
    hand_ = hand_ + 1 < rows ? hand_ + 1 : 0;
    auto& r = at(hand_);
    if (r.state != row_state::free && !r.is_dirty && !std::exchange(r.is_used, false)) {
      remove(hand_);
    }
  }
}

std::uint32_t hot_rows::claim(std::string_view key, std::size_t value_bytes) {
  key.remove_prefix(prefix_.size());
  const auto hash = hash_of_hot_key(key);
  if (const auto& found = index_[slot_of(key, hash)]; found.hash != 0) {
    widen(at(found.row), key.size() + value_bytes);
    return found.row;
  }
  if (free_.empty()) add_chunk();
  const auto id = free_.back();
  auto& r = at(id);
  widen(r, key.size() + value_bytes);
  free_.pop_back();
  std::ranges::copy(key, r.data());
  r.key_bytes = static_cast<std::uint32_t>(key.size());
  r.state = row_state::unknown;
  bytes_ += r.bytes();
  index_[slot_of(key, hash)] = {hash, id};
  return id;
}

void hot_rows::widen(row& r, std::size_t bytes) {
  if (bytes <= r.capacity) return;
  const auto capacity = std::min<std::size_t>(bytes + bytes / 8, UINT32_MAX);
  auto wider = std::make_unique_for_overwrite<char[]>(capacity);
  std::copy_n(r.data(), r.key_bytes + r.value_bytes, wider.get());
  const auto before = r.bytes();
  r.outside = std::move(wider);
  r.capacity = static_cast<std::uint32_t>(capacity);
  if (r.state != row_state::free) bytes_ += r.bytes() - before;
  if (r.is_dirty) dirty_row_bytes_ += r.bytes() - before;
}

void hot_rows::add_chunk() {
  const auto first = static_cast<std::uint32_t>(chunks_.size() * chunk_rows);
  while (index_.size() < 2 * (std::size_t{first} + chunk_rows)) grow_index();
  free_.reserve(index_.size() / 2);
  dirty_.reserve(index_.size() / 2);
  chunks_.push_back(std::make_unique<std::array<row, chunk_rows>>());
  for (auto id = first + chunk_rows; id > first; --id) free_.push_back(id - 1);
}

void hot_rows::grow_index() {
  std::vector<slot> larger(2 * index_.size());
  const auto mask = larger.size() - 1;
  for (const auto& s : index_) {
    if (s.hash == 0) continue;
    auto i = s.hash & mask;
    while (larger[i].hash != 0) i = (i + 1) & mask;
    larger[i] = s;
  }
  index_ = std::move(larger);
}

void hot_rows::remove(std::uint32_t id) noexcept {
  auto& r = at(id);
  const auto mask = index_.size() - 1;
  auto hole = slot_of(r.key(), hash_of_hot_key(r.key()));
  // A later slot moves into the hole if its search passes there.
  for (auto i = (hole + 1) & mask; index_[i].hash != 0; i = (i + 1) & mask) {
    if (((i - index_[i].hash) & mask) < ((i - hole) & mask)) continue;
    index_[std::exchange(hole, i)] = index_[i];
  }
  index_[hole] = {};
  bytes_ -= r.bytes();
  r = {};
  free_.push_back(id);
  ++removals_;
}

void hot_rows::set(row& r, std::optional<std::string_view> value) noexcept {
  const auto text = value.value_or("");
  std::ranges::copy(text, r.data() + r.key_bytes);
  r.value_bytes = static_cast<std::uint32_t>(text.size());
  r.state = value ? row_state::present : row_state::absent;
}

}  // namespace troupe::persistence
