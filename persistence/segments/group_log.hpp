// group_log: what is known of one group's log without reading it: hard state, bounds, term runs,
// configurations, and where each entry stands. Knows nothing of files, syncs and threads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "persistence/segments/log_frames.hpp"
#include "raft/entry.hpp"
#include "raft/message.hpp"
#include "raft/output.hpp"
#include "raft/term_runs.hpp"
#include "raft/types.hpp"

namespace troupe::persistence {

/// Where an entry's encoded form is.
struct entry_place {
  segment_number segment = 0;
  std::uint32_t at = 0;
  std::uint32_t bytes = 0;
};

/// An entry covers the indexes after the `last` of the entry before it, up to its own.
struct placed_entry {
  raft::log_index last;
  entry_place place;
};

/// A queue that gives its memory back.
class entry_queue {
 public:
  [[nodiscard]] std::span<placed_entry> all() { return std::span(held_).subspan(head_); }
  [[nodiscard]] std::span<const placed_entry> all() const {
    return std::span(held_).subspan(head_);
  }
  [[nodiscard]] bool empty() const { return held_.size() == head_; }
  void reserve(std::size_t count) { held_.reserve(head_ + count); }
  void push_back(const placed_entry& e) { held_.push_back(e); }
  void keep_front(std::size_t count) { held_.resize(head_ + count); }
  void drop_front(std::size_t count);

 private:
  std::vector<placed_entry> held_;
  std::size_t head_ = 0;
};

/// The bounds of a log as the write that is being put together will leave them.
struct staged_bounds {
  std::uint64_t attempt = 0;  ///< which write they belong to
  raft::log_index begin;      ///< of the point
  raft::log_index last;
  raft::term last_term;
};

struct replica_record;

struct group_log {
  raft::hard_state hard;
  segment_number hard_segment = 0;  ///< of its newest record; 0: there is none
  raft::snapshot_point point;       ///< the log begins behind it
  segment_number point_segment = 0;
  std::uint32_t point_bytes = 0;
  bool begins_unwritten = false;  ///< `point` goes along with the group's first write
  std::shared_ptr<const replica_record> replica;  ///< null unless the group is a shard
  segment_number replica_segment = 0;
  std::uint32_t replica_bytes = 0;
  /// They cover (point.index, last]. A point or a later entry may cut a bundle, which stays whole
  /// on disk, and counts whole, until none of it is left.
  entry_queue entries;
  std::uint64_t entry_bytes = 0;  ///< the sum over the entries, with what stands before each
  raft::term_runs terms{raft::log_index{}, raft::term{}};  ///< of [point.index, last]
  /// Of the configuration entries in (point.index, last], ascending.
  std::vector<std::pair<raft::log_index, raft::configuration>> configurations;
  staged_bounds staged;

  [[nodiscard]] raft::log_index last() const {
    return entries.empty() ? point.index : entries.all().back().last;
  }
  [[nodiscard]] bool holds(raft::log_index i) const { return i > point.index && i <= last(); }
  /// The term of the entry, or of the point at its index; none outside of the log.
  [[nodiscard]] raft::term term_at(raft::log_index index) const {
    return terms.at(index).value_or(raft::term{});
  }
  /// The one in force at this index of the log.
  [[nodiscard]] const raft::configuration& configuration_at(raft::log_index index) const;

  /// The number of entries that end before `index`.
  [[nodiscard]] std::size_t count_before(raft::log_index index) const;
  /// The entry that covers `index`, and all after it.
  [[nodiscard]] std::span<const placed_entry> entries_from(raft::log_index index) const {
    return entries.all().subspan(count_before(index));
  }
  /// The entries that have all their indexes in [from, to].
  [[nodiscard]] std::span<const placed_entry> entries_within(raft::log_index from,
                                                             raft::log_index to) const;
  /// What those count for in `entry_bytes`.
  [[nodiscard]] std::uint64_t bytes_within(raft::log_index from, raft::log_index to) const;

  /// Adds an entry of this term after the last one.
  void add(raft::term term, const placed_entry& e);
  void forget_from(raft::log_index first);
  /// Begins behind `to`: what stands above it stays, and continues the log that `to` ends.
  void move_point(raft::snapshot_point to);
};

}  // namespace troupe::persistence
