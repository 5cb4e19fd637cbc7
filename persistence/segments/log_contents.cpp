// log_contents: see the header.
#include "persistence/segments/log_contents.hpp"

#include <algorithm>
#include <utility>

#include "persistence/segments/log_records.hpp"
#include "raft/invariant.hpp"

namespace troupe::persistence {

using raft::log_index;

namespace {

/// Calls `take` with a segment and the bytes of consecutive entries in it.
template <class Take>
void sum_by_segment(const group_log& log, log_index from, log_index to, const Take& take) {
  segment_number segment = 0;
  std::uint64_t bytes = 0;
  for (const auto& [last, place] : log.entries_within(from, to)) {
    if (place.segment != segment && bytes > 0) take(segment, std::exchange(bytes, 0));
    segment = place.segment;
    bytes += place.bytes + entry_prefix_bytes;
  }
  if (bytes > 0) take(segment, bytes);
}

}  // namespace

const group_log* log_contents::find(raft::group_id group) const {
  const auto found = groups.find(group);
  return found == groups.end() ? nullptr : &found->second;
}

void log_contents::add(segment_number segment, std::uint64_t bytes) {
  segments[segment].live += bytes;
  live_ += bytes;
}

void log_contents::remove(segment_number segment, std::uint64_t bytes) {
  auto& live = segments[segment].live;
  RAFT_CHECK(live >= bytes, "a segment counts all of its live records");
  live -= bytes;
  live_ -= bytes;
}

void log_contents::add_entries(const group_log& log, log_index from, log_index to) {
  sum_by_segment(log, from, to, [this](auto segment, auto bytes) { add(segment, bytes); });
}

void log_contents::remove_entries(const group_log& log, log_index from, log_index to) {
  sum_by_segment(log, from, to, [this](auto segment, auto bytes) { remove(segment, bytes); });
}

void log_contents::set_hard(group_log& log, const raft::hard_state& hard, segment_number segment) {
  if (log.hard_segment != 0) remove(log.hard_segment, hard_state_record_bytes);
  add(segment, hard_state_record_bytes);
  log.hard = hard;
  log.hard_segment = segment;
}

void log_contents::place_point(group_log& log, segment_number segment, std::uint32_t bytes) {
  if (log.point_segment != 0) remove(log.point_segment, log.point_bytes);
  add(segment, bytes);
  log.point_segment = segment;
  log.point_bytes = bytes;
  log.begins_unwritten = false;
}

void log_contents::set_point(group_log& log, raft::snapshot_point point, segment_number segment,
                             std::uint32_t bytes) {
  remove_entries(log, next(log.point.index), std::min(point.index, log.last()));
  place_point(log, segment, bytes);
  log.move_point(std::move(point));
}

void log_contents::install(group_log& log, raft::snapshot_point point, segment_number segment,
                           std::uint32_t bytes) {
  const auto first = next(log.point.index);
  remove_entries(log, first, log.last());
  place_point(log, segment, bytes);
  log.forget_from(first);
  log.move_point(std::move(point));
}

void log_contents::append(group_log& log, log_index first, raft::term term,
                          std::span<const placed_entry> places,
                          std::span<const raft::entry_ptr> entries) {
  remove_entries(log, first, log.last());
  log.forget_from(first);
  for (const auto& placed : places) log.add(term, placed);
  for (const auto& e : entries) {
    if (e->peers) log.configurations.emplace_back(e->index, *e->peers);
  }
  add_entries(log, first, log.last());
}

void log_contents::move(group_log& log, log_index first, std::span<const placed_entry> places) {
  const auto last = places.back().last;
  // The copy of a bundle that was cut is smaller.
  remove_entries(log, first, last);
  log.entry_bytes -= log.bytes_within(first, last);
  std::ranges::copy(places, log.entries.all().subspan(log.count_before(first)).begin());
  log.entry_bytes += log.bytes_within(first, last);
  add_entries(log, first, last);
}

void log_contents::set_replica(group_log& log, std::shared_ptr<const replica_record> record,
                               segment_number segment, std::uint32_t bytes) {
  if (log.replica) remove(log.replica_segment, log.replica_bytes);
  add(segment, bytes);
  log.replica = std::move(record);
  log.replica_segment = segment;
  log.replica_bytes = bytes;
}

void log_contents::clear(group_log& log) {
  remove_entries(log, next(log.point.index), log.last());
  if (log.hard_segment != 0) remove(log.hard_segment, hard_state_record_bytes);
  if (log.point_segment != 0) remove(log.point_segment, log.point_bytes);
  if (log.replica) remove(log.replica_segment, log.replica_bytes);
  log = {};
}

void log_contents::erase(raft::group_id group) {
  clear(groups.at(group));
  groups.erase(group);
}

void log_contents::count(const group_log& log) {
  if (log.hard_segment != 0) add(log.hard_segment, hard_state_record_bytes);
  if (log.point_segment != 0) add(log.point_segment, log.point_bytes);
  if (log.replica) add(log.replica_segment, log.replica_bytes);
  add_entries(log, next(log.point.index), log.last());
}

}  // namespace troupe::persistence
