#include "persistence/database/state_gaps.hpp"

#include <algorithm>

namespace troupe::persistence {

state_gaps::scan::scan(state_gaps& of, std::uint64_t version, const key_range& range)
    : of_(of), version_(version), range_(range) {
  const std::lock_guard lock(of_.mutex_);
  // The commits since then are unknown, and may have put any key.
  if (of_.version_ != version) first_put_.emplace();
  of_.scans_.push_back(this);
}

state_gaps::scan::~scan() {
  const std::lock_guard lock(of_.mutex_);
  std::erase(of_.scans_, this);
}

std::optional<key_range> state_gaps::scan::first_from(std::string_view start) const {
  const std::lock_guard lock(of_.mutex_);
  return of_.ranges_.first_in(start, range_.end, version_);
}

std::optional<key_range> state_gaps::scan::last_before(std::string_view end) const {
  const std::lock_guard lock(of_.mutex_);
  return of_.ranges_.last_in(range_.start, end, version_);
}

void state_gaps::scan::found(std::string_view start, std::string_view end) {
  const std::lock_guard lock(of_.mutex_);
  if (first_put_) end = std::min<std::string_view>(end, *first_put_);
  of_.ranges_.add({std::string(start), std::string(end)}, version_);
}

void state_gaps::commit(const change_log& changes) {
  const std::lock_guard lock(mutex_);
  ++version_;
  if (ranges_.empty() && scans_.empty()) return;
  for (const auto& one : changes.all()) {
    if (one.is_erased) continue;
    const auto key = one.key();
    ranges_.exclude(key);
    for (auto* const open : scans_) {
      const auto& limit = open->first_put_ ? *open->first_put_ : open->range_.end;
      if (key >= open->range_.start && key < limit) open->first_put_ = key;
    }
  }
}

void state_gaps::clear() {
  const std::lock_guard lock(mutex_);
  ++version_;
  ranges_.clear();
  for (auto* const open : scans_) open->first_put_.emplace();
}

}  // namespace troupe::persistence
