// log_store: the logs and hard states of all groups of a node in one row of segment files; one
// synced write for everything that is queued. Format: docs/specification/disk-format.md. Blocks;
// meant for detached actors. All methods may be called from any thread; writes are made by one
// thread at a time, and reads do not wait for them.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>

#include "persistence/status.hpp"
#include "raft/entry.hpp"
#include "raft/expected.hpp"
#include "raft/output.hpp"
#include "raft/restored_state.hpp"
#include "raft/types.hpp"

namespace rocksdb {
class Env;
}

namespace troupe::persistence {

struct log_store_options {
  std::string path;  ///< directory; created when missing
  /// A segment ends before it exceeds this; at most 1 GiB. Space is given back by whole segments.
  std::uint64_t segment_bytes = 64U << 20U;
  rocksdb::Env* env = nullptr;  ///< tests inject faults; null = the system's
  /// New segments have format 3, which programs that know only format 2 refuse. A log that has one
  /// goes on with them in any case.
  bool salts_segments = false;
};

struct group_write {
  raft::group_id group;
  const raft::write* write = nullptr;  ///< replies are not looked at
};

struct replica_record;
using replica_records = std::map<raft::group_id, std::shared_ptr<const replica_record>>;

class log_store {
 public:
  /// Reads the whole log. Fails with corrupt, mismatch (format version), locked, no_space or
  /// io_error.
  static raft::expected<std::unique_ptr<log_store>, status> open(const log_store_options& options);
  ~log_store();
  log_store(const log_store&) = delete;
  log_store& operator=(const log_store&) = delete;

  /// Performs the writes in order as one frame, all or nothing, with one sync. Writes that hold
  /// only replies cost nothing. After no_space or lacking nothing was written, and the same writes
  /// may be tried again; after any other failure nothing may be written any more (fail-stop).
  status append(std::span<const group_write> writes);

  /// What the store knows of the group. A group that never wrote anything gets `initial` as its
  /// configuration at index 0, durable with its first write: before that it has promised nobody
  /// anything. Initial voters also replace those of a group without entries, and fill in
  /// for a replica that received entries before it knew them. `applied` is left 0.
  raft::expected<raft::restored_state, status> load(raft::group_id group,
                                                    const raft::configuration& initial);

  /// Entries [first, last], verified by their checksums; stops after bytes_max, at least one. May
  /// end earlier where the log does; absent when it does not, or no longer, hold `first`.
  raft::expected<raft::entries, status> read(raft::group_id group, raft::log_index first,
                                             raft::log_index last, std::uint64_t bytes_max) const;

  /// Forgets entries up to and including `index`, which must be in the durable state. Nothing to do
  /// when they are forgotten already; corrupt behind the end of the log.
  status compact(raft::group_id group, raft::log_index index);
  /// One short step towards deleting the files that hold mostly forgotten entries, which otherwise
  /// waits until there are several. For a disk that has only `free_bytes` left. True if another
  /// step should follow. Fails like append().
  raft::expected<bool, status> reclaim(std::uint64_t free_bytes);
  /// No later segment has an entry that is forgotten by now.
  [[nodiscard]] std::uint32_t newest_segment() const;
  /// Like reclaim(), but for all segments up to `last`, which must be from newest_segment().
  raft::expected<bool, status> retire(std::uint32_t last);
  /// Forgets the group's entries and hard state, durably: it counts as never written. The group
  /// must not be running. Releases without this function read an empty log that begins with
  /// `initial`.
  status erase(raft::group_id group, const raft::configuration& initial);
  /// Gives each group this record, an empty log, and the term and vote of the record's tombstone,
  /// all or nothing, with one sync. A null record erases the group. The groups must not be running.
  /// Fails like append(). Programs below feature level 2 cannot read the log afterwards.
  status reset_replicas(const replica_records& records);
  /// Null if the group never was a shard on this node. Does not wait for the disk.
  [[nodiscard]] std::shared_ptr<const replica_record> replica(raft::group_id group) const;
  [[nodiscard]] replica_records replicas() const;
  /// Those that have, or had, an entry.
  [[nodiscard]] std::set<raft::group_id> groups_with_history() const;
  [[nodiscard]] bool has_history() const { return !groups_with_history().empty(); }
  /// Whether the group is one of those. Does not wait for the disk.
  [[nodiscard]] bool has_history(raft::group_id group) const;
  /// As log_store_options::salts_segments, from the next segment on.
  void salt_segments();
  /// What the group's entries take on disk.
  [[nodiscard]] std::uint64_t bytes(raft::group_id group) const;

 private:
  class impl;
  explicit log_store(std::unique_ptr<impl> held);
  std::unique_ptr<impl> impl_;
};

}  // namespace troupe::persistence
