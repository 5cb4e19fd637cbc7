#include "persistence/database/empty_ranges.hpp"

#include <algorithm>
#include <utility>

namespace troupe::persistence {
namespace {

constexpr std::size_t range_overhead_bytes = 128;
/// Each piece costs a scan one seek. After this many splits only one piece is kept: the one that a
/// series of ascending or descending keys moves into.
constexpr unsigned range_splits_max = 4;

}  // namespace

void empty_ranges::add(key_range range, std::uint64_t since) {
  if (range.start >= range.end) return;
  auto at = by_end_.lower_bound(range.start);
  while (at != by_end_.end() && at->second.start <= range.end) {
    const auto touched = extract(at++);
    range.start = std::min(range.start, touched.mapped().start);
    range.end = std::max(range.end, touched.key());
    since = std::max(since, touched.mapped().since);
  }
  insert(std::move(range.end), {std::move(range.start), since});
}

void empty_ranges::exclude(std::string_view key) {
  const auto at = by_end_.upper_bound(key);
  if (at == by_end_.end() || at->second.start > key) return;
  const auto whole = extract(at);
  const auto& [start, since, splits, is_upper] = whole.mapped();
  const bool keeps_both = splits < range_splits_max;
  const auto splits_now = keeps_both ? splits + 1 : splits;
  if (keeps_both || !is_upper) insert(std::string(key), {start, since, splits_now, false});
  if (keeps_both || is_upper) {
    insert(whole.key(), {std::string(key) + '\0', since, splits_now, true});
  }
}

std::optional<key_range> empty_ranges::first_in(std::string_view start, std::string_view end,
                                                std::uint64_t version) const {
  if (start >= end) return std::nullopt;
  for (auto at = by_end_.upper_bound(start); at != by_end_.end() && at->second.start < end; ++at) {
    if (at->second.since <= version) return key_range{at->second.start, at->first};
  }
  return std::nullopt;
}

std::optional<key_range> empty_ranges::last_in(std::string_view start, std::string_view end,
                                               std::uint64_t version) const {
  if (start >= end) return std::nullopt;
  auto at = by_end_.lower_bound(end);
  if (at != by_end_.end() && at->second.start < end) ++at;
  while (at != by_end_.begin()) {
    --at;
    if (at->first <= start) break;
    if (at->second.since <= version) return key_range{at->second.start, at->first};
  }
  return std::nullopt;
}

void empty_ranges::clear() {
  by_end_.clear();
  bytes_ = 0;
}

void empty_ranges::insert(std::string end, entry added) {
  if (added.start >= end) return;
  const auto bytes = range_overhead_bytes + added.start.size() + end.size();
  if (bytes_ + bytes > bytes_max) clear();
  by_end_.emplace(std::move(end), std::move(added));
  bytes_ += bytes;
}

empty_ranges::table::node_type empty_ranges::extract(table::iterator at) {
  bytes_ -= range_overhead_bytes + at->second.start.size() + at->first.size();
  return by_end_.extract(at);
}

}  // namespace troupe::persistence
