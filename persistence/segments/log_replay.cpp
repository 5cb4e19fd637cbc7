// log_replay: see the header.
#include "persistence/segments/log_replay.hpp"

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

#include "codec/raft_codec.hpp"

namespace troupe::persistence {

using raft::log_index;

// ---- one group ----------------------------------------------------------------------------------

void replayed_group::set_hard(const raft::hard_state& hard, segment_number segment) {
  head_.hard = hard;
  head_.hard_segment = segment;
}

void replayed_group::set_point(raft::snapshot_point point, segment_number segment,
                               std::uint32_t bytes) {
  head_.point = std::move(point);
  head_.point_segment = segment;
  head_.point_bytes = bytes;
}

void replayed_group::set_replica(std::shared_ptr<const replica_record> record,
                                 segment_number segment, std::uint32_t bytes) {
  head_.replica = std::move(record);
  head_.replica_segment = segment;
  head_.replica_bytes = bytes;
}

void replayed_group::forget_from(log_index first) {
  runs_.erase(runs_.lower_bound(first), runs_.end());
  configurations_.erase(configurations_.lower_bound(first), configurations_.end());
  if (runs_.empty()) return;
  auto& entries = runs_.rbegin()->second;
  const auto kept = previous(first);
  if (entries.back().last <= kept) return;
  entries.erase(std::ranges::lower_bound(entries, kept, {}, &placed::last) + 1, entries.end());
  entries.back().last = kept;
}

void replayed_group::append(log_index first, raft::term term, const placed_entry& e) {
  if (runs_.empty() || next(runs_.rbegin()->second.back().last) != first) {
    runs_.emplace_hint(runs_.end(), first, run());
  }
  runs_.rbegin()->second.push_back({e, term});
}

/// A copy has all that the log had of one entry. If that entry was replayed too, it ends at the
/// same index, and only a point can have cut its start.
void replayed_group::copy(log_index first, raft::term term, const placed_entry& e) {
  const auto behind = runs_.upper_bound(first);
  if (behind != runs_.begin()) {
    auto& entries = std::prev(behind)->second;
    const auto original = std::ranges::lower_bound(entries, first, {}, &placed::last);
    if (original != entries.end()) {
      *original = {{original->last, e.place}, term};
      return;
    }
    if (next(entries.back().last) == first) {
      entries.push_back({e, term});
      return;
    }
  }
  runs_.emplace_hint(behind, first, run{{e, term}});
}

void replayed_group::set_peers(log_index index, raft::configuration peers) {
  configurations_.insert_or_assign(index, std::move(peers));
}

std::string replayed_group::finish_run(log_index first, const run& entries, group_log& log) {
  const auto kept = std::ranges::upper_bound(entries, log.point.index, {}, &placed::last);
  if (kept == entries.end()) return {};
  first = std::max(first, next(log.point.index));
  if (first != next(log.last())) {
    return "the entries from " + to_string(next(log.last())) + " to before " + to_string(first) +
           " are missing";
  }
  for (const auto& e : std::span(kept, entries.end())) {
    if (e.term < log.term_at(log.last())) {
      return "entry " + to_string(next(log.last())) + " has term " + to_string(e.term) +
             ", but the previous entry has term " + to_string(log.term_at(log.last()));
    }
    log.add(e.term, e);
  }
  return {};
}

std::string replayed_group::finish(group_log& log) {
  log = std::move(head_);
  log.terms.reset(log.point.index, log.point.term);
  std::size_t held = 0;
  for (const auto& [first, entries] : runs_) {
    held += entries.end() - std::ranges::upper_bound(entries, log.point.index, {}, &placed::last);
  }
  log.entries.reserve(held);
  for (auto& [first, entries] : runs_) {
    if (auto wrong = finish_run(first, entries, log); !wrong.empty()) return wrong;
    run().swap(entries);
  }
  for (auto& [index, peers] : configurations_) {
    if (log.holds(index)) log.configurations.emplace_back(index, std::move(peers));
  }
  // Raft §5.1: a member's term is at least that of each of its entries. A lower one means that the
  // hard state, and with it a vote, was lost.
  const auto last_term = log.entries.empty() ? raft::term{} : log.term_at(log.last());
  if (log.hard.term < last_term) {
    return "the hard state has term " + to_string(log.hard.term) + ", below term " +
           to_string(last_term) + " of the last entry";
  }
  return {};
}

// ---- all groups ---------------------------------------------------------------------------------

bool log_replay::add_record(segment_number segment, std::size_t body_at, log_record_view record,
                            log_record_reader& from) {
  if (record.kind == log_record::begin) {
    begin_ = std::max(begin_, record.segment);
    return true;
  }
  if (record.kind == log_record::install && record.index.is_none()) {
    groups_.erase(record.group);
    return true;
  }
  auto& group = groups_[record.group];
  switch (record.kind) {
    case log_record::hard_state:
      group.set_hard({record.term, record.vote}, segment);
      return true;
    case log_record::replica:
      group.set_replica(std::move(record.replica), segment,
                        static_cast<std::uint32_t>(record.bytes));
      return true;
    case log_record::install:
      group.forget_from(log_index{0});
      [[fallthrough]];
    case log_record::point:
      group.set_point({record.index, record.term, std::move(record.peers)}, segment,
                      static_cast<std::uint32_t>(record.bytes));
      return true;
    default:
      break;
  }
  const bool is_new = record.kind == log_record::entries;
  if (is_new) group.forget_from(record.index);
  auto index = previous(record.index);
  for (std::uint32_t i = 0; i < record.count; ++i) {
    const auto entry = from.next_entry();
    // An index that overflows would pass every comparison that follows.
    if (!entry || entry->count >= distance(index, log_index::max())) return false;
    const entry_place place{segment, static_cast<std::uint32_t>(body_at + entry->at),
                            static_cast<std::uint32_t>(entry->encoded.size())};
    const auto first = next(index);
    index = index + entry->count;
    const placed_entry placed{index, place};
    is_new ? group.append(first, record.term, placed) : group.copy(first, record.term, placed);
    if (!entry->is_configuration) continue;
    auto decoded = codec::decode_entry(raft::bytes(std::string(entry->encoded)));
    if (!decoded || !(*decoded)->peers) return false;
    group.set_peers(index, *(*decoded)->peers);
  }
  return true;
}

status log_replay::add(segment_number segment, std::size_t body_at, std::string_view body) {
  log_record_reader records(body);
  while (auto record = records.next()) {
    if (!add_record(segment, body_at, *std::move(record), records)) break;
  }
  if (!records.is_damaged() && records.at() == body.size()) return {};
  return {status_code::corrupt, "segment " + std::to_string(segment) + ", offset " +
                                    std::to_string(body_at + records.at()) +
                                    ": not a valid log record"};
}

status log_replay::finish(std::map<raft::group_id, group_log>& groups) {
  for (auto& [id, replayed] : groups_) {
    if (auto wrong = replayed.finish(groups[id]); !wrong.empty()) {
      return {status_code::corrupt, "group " + to_string(id) + ": " + wrong};
    }
    replayed = {};
  }
  groups_.clear();
  return {};
}

}  // namespace troupe::persistence
