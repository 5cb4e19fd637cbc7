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

void entry_queue::drop_front(std::size_t count) {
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

std::size_t group_log::count_before(raft::log_index index) const {
  const auto all = entries.all();
  if (index > last()) return all.size();  // as for every ordinary append
  return std::ranges::lower_bound(all, index, {}, &placed_entry::last) - all.begin();
}

std::span<const placed_entry> group_log::entries_within(raft::log_index from,
                                                        raft::log_index to) const {
  // An entry that also covers the index before `from` is left out.
  const auto begin = holds(previous(from)) ? count_before(previous(from)) + 1 : count_before(from);
  return entries.all().subspan(begin, std::max(begin, count_before(next(to))) - begin);
}

std::uint64_t group_log::bytes_within(raft::log_index from, raft::log_index to) const {
  std::uint64_t bytes = 0;
  for (const auto& e : entries_within(from, to)) bytes += e.place.bytes + entry_prefix_bytes;
  return bytes;
}

void group_log::add(raft::term term, const placed_entry& e) {
  entry_bytes += e.place.bytes + entry_prefix_bytes;
  terms.extend(e.last, term);
  entries.push_back(e);
}

void group_log::forget_from(raft::log_index first) {
  if (holds(first)) {
    entry_bytes -= bytes_within(first, last());
    const auto kept = previous(first);
    entries.keep_front(holds(kept) ? count_before(kept) + 1 : 0);
    if (!entries.empty()) entries.all().back().last = kept;
  }
  terms.truncate_from(first);
  while (!configurations.empty() && configurations.back().first >= first) {
    configurations.pop_back();
  }
}

void group_log::move_point(raft::snapshot_point to) {
  entry_bytes -= bytes_within(next(point.index), to.index);
  entries.drop_front(count_before(next(to.index)));
  if (!entries.empty()) {
    terms.compact_to(to.index);
  } else {
    terms.reset(to.index, to.term);
  }
  std::erase_if(configurations, [&](const auto& entry) { return entry.first <= to.index; });
  point = std::move(to);
}

}  // namespace troupe::persistence
