// group_log: see the header.
#include "persistence/segments/group_log.hpp"

#include <algorithm>
#include <iterator>

#include "persistence/segments/log_records.hpp"

namespace troupe::persistence {
namespace {

// Small enough not to matter, large enough not to be reached by groups that are cut all the time.
constexpr std::size_t spare_places = 1024;

}  // namespace

void entry_places::drop_front(std::size_t count) {
  head_ += count;
  if (2 * head_ < held_.size()) return;
  held_.erase(held_.begin(), held_.begin() + static_cast<std::ptrdiff_t>(head_));
  head_ = 0;
  if (held_.capacity() > 4 * held_.size() + spare_places) held_.shrink_to_fit();
}

const raft::configuration& group_log::configuration_at(raft::log_index index) const {
  const auto behind = std::upper_bound(
      configurations.begin(), configurations.end(), index,
      [](raft::log_index wanted, const auto& entry) { return wanted < entry.first; });
  return behind == configurations.begin() ? point.peers : std::prev(behind)->second;
}

raft::log_index group_log::end_of_entry(raft::log_index index) const {
  auto at = distance(point.index, index);
  while (at < places.size() && places[at] == places[at - 1]) ++at;
  return point.index + at;
}

std::uint64_t group_log::bytes_within(raft::log_index from, raft::log_index to) const {
  std::uint64_t bytes = 0;
  visit_entries(from, to, [&](const entry_place& p) { bytes += p.bytes + entry_prefix_bytes; });
  return bytes;
}

void group_log::add(raft::term term, const entry_place& where, std::size_t count) {
  const bool is_new_entry = places.size() == 0 || place(last()) != where;
  if (is_new_entry) entry_bytes += where.bytes + entry_prefix_bytes;
  terms.extend(last() + count, term);
  places.push_back(where, count);
}

void group_log::forget_from(raft::log_index first) {
  entry_bytes -= bytes_within(first, last());
  places.keep_front(std::min(places.size(), distance(point.index, first) - 1));
  terms.truncate_from(first);
  while (!configurations.empty() && configurations.back().first >= first) {
    configurations.pop_back();
  }
}

void group_log::move_point(raft::snapshot_point to) {
  const auto forgotten = std::min(places.size(), distance(point.index, to.index));
  entry_bytes -= bytes_within(next(point.index), point.index + forgotten);
  places.drop_front(forgotten);
  if (places.size() > 0) {
    terms.compact_to(to.index);
  } else {
    terms.reset(to.index, to.term);
  }
  std::erase_if(configurations, [&](const auto& entry) { return entry.first <= to.index; });
  point = std::move(to);
}

}  // namespace troupe::persistence
