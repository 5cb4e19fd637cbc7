// held_writes: see the header.
#include "persistence/database/held_writes.hpp"

#include <algorithm>
#include <utility>

namespace troupe::persistence {

std::uint64_t held_writes::add(change_log& committed) {
  const std::lock_guard guard(mutex_);
  const auto before = added_->bytes();
  gaps->commit(committed);
  // Views take their references under the mutex. Dropping this copy of the pointer orders the
  // merge after the reads of those that have closed.
  const bool is_viewed = std::shared_ptr(added_).use_count() > 2;
  is_viewed ? added_->append(committed) : added_->merge(committed);
  return added_->bytes() - before;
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
  return bytes - kept_bytes_;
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
  if (!being_written_ && added_->size() > 0) {
    being_written_ = std::exchange(added_, std::make_shared<change_log>());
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
  return written->bytes();
}

std::uint64_t held_writes::bytes() const {
  const std::lock_guard guard(mutex_);
  return added_->bytes() + (being_written_ ? being_written_->bytes() : 0);
}

std::uint64_t held_writes::clear() {
  auto dropped = std::make_shared<change_log>();
  const std::lock_guard guard(mutex_);
  dropped.swap(added_);
  kept_bytes_ = 0;
  gaps->clear();
  return dropped->bytes();
}

}  // namespace troupe::persistence
