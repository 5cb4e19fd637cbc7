// held_writes: see the header.
#include "persistence/database/held_writes.hpp"

#include <algorithm>
#include <new>
#include <stdexcept>
#include <utility>

namespace troupe::persistence {

void held_writes::keep_hot(const hot_keys& keys, std::string space_prefix) {
  const std::lock_guard guard(mutex_);
  if (table_ && keys == hot_ && table_->prefix() == space_prefix) return;
  spill();
  base_ = {base_.commits + 1, stamp().removals + 1};
  table_.reset();
  hot_ = keys;
  if (keys.first_bytes.any()) table_.emplace(std::move(space_prefix), keys.bytes_max);
}

hot_keys held_writes::hot_in(std::string_view space_prefix) const {
  const std::lock_guard guard(mutex_);
  return is_in_table_space(space_prefix) ? hot_ : hot_keys{};
}

bool held_writes::has_table() const {
  const std::lock_guard guard(mutex_);
  return table_.has_value();
}

bool held_writes::is_in_table_space(std::string_view key) const {
  return table_ && key.starts_with(table_->prefix());
}

table_stamp held_writes::stamp() const {
  return {base_.commits, base_.removals + (table_ ? table_->removals() : 0)};
}

std::uint64_t held_writes::recount() {
  const auto now = added_->bytes() + (table_ ? table_->dirty_bytes() : 0);
  return now - std::exchange(counted_bytes_, now);
}

std::uint64_t held_writes::add(batch_changes& committed) {
  const std::lock_guard guard(mutex_);
  if (!table_ && committed.hot.size() > 0) throw std::logic_error("a batch has lost its table");
  const auto reserved = table_ ? table_->reserve(committed.hot) : hot_rows::reservation();
  gaps->commit(committed.plain);
  added_->append(committed.plain);
  ++base_.commits;
  if (!table_) return recount();
  table_->commit(committed.hot, reserved);
  committed.hot.truncate(0);
  try {
    if (table_->needs_spill()) spill();
  } catch (const std::bad_alloc&) {  // NOLINT(bugprone-empty-catch): the next commit tries again
  }
  table_->trim();
  return recount();
}

void held_writes::spill() {
  if (!table_) return;
  table_->spill([this](change_log& changes) {
    gaps->commit(changes);
    added_->append(changes);
  });
}

held_writes::table_lookup held_writes::find_hot(std::string_view key) {
  const std::lock_guard guard(mutex_);
  return {is_in_table_space(key) ? table_->find(key) : std::nullopt, stamp()};
}

/// Without a removal since then, every row that has changed since or was dirty is in the table.
void held_writes::remember(std::string_view key, const hot_rows::stored_value& value,
                           const table_stamp& at) {
  const std::lock_guard guard(mutex_);
  if (is_in_table_space(key) && at.removals == stamp().removals) table_->remember(key, value);
}

/// Views that are open keep the old log.
std::uint64_t held_writes::drop_overwritten() {
  // Smaller changes are so many that looking at each would hold up the group.
  constexpr std::uint64_t average_bytes_min = 4096;
  constexpr std::uint64_t growth_bytes_min = 1U << 20U;
  std::shared_ptr<change_log> old;
  const std::lock_guard guard(mutex_);
  const auto bytes = added_->bytes();
  const bool has_grown = bytes >= kept_bytes_ + std::max(growth_bytes_min, kept_bytes_ / 4);
  if (!has_grown || bytes < average_bytes_min * added_->size()) return 0;
  old = std::exchange(added_, added_->without_overwritten());
  kept_bytes_ = added_->bytes();
  return 0 - recount();
}

std::vector<changes_seen> held_writes::seen_now() const {
  std::vector<changes_seen> seen;
  seen.reserve(2 + written_.size());
  if (const auto count = added_->size(); count > 0) seen.push_back({added_, count});
  if (being_written_) seen.push_back({being_written_, being_written_->size()});
  for (const auto& weak : written_) {
    auto log = weak.lock();
    // An older log would hide the changes of the one that is gone.
    if (!log) break;
    const auto count = log->size();
    seen.push_back({std::move(log), count, true});
  }
  return seen;
}

std::shared_ptr<const change_log> held_writes::begin_writing() {
  const std::lock_guard guard(mutex_);
  if (!being_written_) spill();
  if (!being_written_ && added_->size() > 0) {
    being_written_ = std::exchange(added_, std::make_shared<change_log>());
    counted_writing_bytes_ = std::exchange(counted_bytes_, 0);
    kept_bytes_ = 0;
  }
  return being_written_;
}

// Tens of thousands of changes take long to let go of: they go after the lock, for which every
// read of the group's state would wait.

std::uint64_t held_writes::end_writing() {
  std::shared_ptr<const change_log> written;
  const std::lock_guard guard(mutex_);
  written = std::exchange(being_written_, nullptr);
  std::shift_right(written_.begin(), written_.end(), 1);
  written_.front() = written;
  return std::exchange(counted_writing_bytes_, 0);
}

std::uint64_t held_writes::bytes() const {
  const std::lock_guard guard(mutex_);
  return counted_bytes_ + counted_writing_bytes_;
}

std::uint64_t held_writes::clear() {
  auto dropped = std::make_shared<change_log>();
  std::optional<hot_rows> table;
  const std::lock_guard guard(mutex_);
  dropped.swap(added_);
  kept_bytes_ = 0;
  gaps->clear();
  base_ = {base_.commits + 1, stamp().removals + 1};
  table.swap(table_);
  return std::exchange(counted_bytes_, 0);
}

}  // namespace troupe::persistence
