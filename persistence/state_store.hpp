// state_store: the data of all processors of a node in one RocksDB, a key prefix per group. A
// commit is visible at once and reaches RocksDB within write_pause_max, not synced: the log is the
// durable truth, and the point applied rides in the same batch, so that replay after a crash is
// exact. Knows nothing of what processors store.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>

#include "persistence/database/state_transfer.hpp"
#include "persistence/group_state.hpp"
#include "persistence/status.hpp"
#include "raft/configuration.hpp"
#include "raft/expected.hpp"
#include "raft/types.hpp"

namespace rocksdb {
class Env;
}

namespace troupe::persistence {

struct state_store_options {
  std::string path;
  /// Small: what is written stays in the caches of the CPU.
  std::uint64_t write_buffer_bytes = 8U << 20U;
  std::uint64_t block_cache_bytes = 64U << 20U;
  rocksdb::Env* env = nullptr;
  std::uint64_t snapshot_table_bytes = 64U << 20U;  ///< an exported table ends behind so many
  /// Committed and not yet written, over all groups; beyond it commits are told to wait.
  std::uint64_t held_bytes_max = 64U << 20U;
  std::chrono::milliseconds write_pause_max{2000};  ///< between two rounds of write-back
  /// From so many bytes on, what is written at once is a table and not a batch: it costs less, but
  /// for some files and two syncs that come with it.
  std::uint64_t write_table_bytes_min = 1U << 20U;
  /// Hears once, from any thread, that stored data are damaged: all tables are read after opening,
  /// and some later for somebody. Empty: reads say so to whoever makes them, and nobody else does.
  std::function<void(const status& damage)> damaged = {};
  /// Called on the store's own thread before and after it writes what is held.
  std::function<void(bool has_begun)> writing = {};
  /// The size of the disk. On a small one, buffers and tables are smaller too.
  std::uint64_t disk_bytes = UINT64_MAX;
};

/// A group's state as it was at one entry. Each key starts with the letter of its state_space.
struct pinned_state {
  applied_point point;
  std::shared_ptr<const state_view> records;
};

/// Whatever the store hands out keeps the database open, and with it locked, until it is released.
class state_store {
 public:
  static raft::expected<std::unique_ptr<state_store>, status> open(
      const state_store_options& options);
  ~state_store();
  state_store(const state_store&) = delete;
  state_store& operator=(const state_store&) = delete;

  /// Ends what could delay a stop. From now on content_of() fails with fenced, and a write that
  /// gets no file descriptor fails with lacking instead of waiting for one.
  void begin_closing();

  /// Takes the group over: commits through group_state objects opened earlier are fenced. A group
  /// that is new to the store gets `initial` as its configuration, which must be the one that its
  /// log begins with.
  raft::expected<std::shared_ptr<group_state>, status> open_group(
      raft::group_id group, const raft::configuration& initial);
  /// Writes memtables to disk; called on a clean stop so that the next start replays little, and
  /// before a log is cut.
  status flush();
  /// What the group's state had applied when it was last flushed: no crash takes that away.
  [[nodiscard]] raft::log_index durable_applied(raft::group_id group) const;

  /// The state of an open group as it is now, as files in `directory`, which must not exist and
  /// appears when it is complete. Writers are not held up. absent when nothing was
  /// applied yet, mismatch when the directory exists.
  raft::expected<snapshot_manifest, status> export_snapshot(raft::group_id group,
                                                            const std::string& directory);
  /// Copies nothing, and keeps RocksDB from dropping the versions that it shows. absent: the group
  /// is not open, or has applied nothing yet.
  [[nodiscard]] raft::expected<pinned_state, status> pin(raft::group_id group) const;
  /// Replaces the state of an open group by the snapshot in `directory`, whose files are used up. A
  /// crash at any point leaves the old state or the new one. Who opened the group before is fenced;
  /// views that are held stay what they are. corrupt: the snapshot is damaged or of another group;
  /// mismatch: it is not ahead of the state. Then nothing was changed.
  status install_snapshot(raft::group_id group, const std::string& directory,
                          table_origin origin = table_origin::unknown);
  /// What the group holds is not what its entries make: the next snapshot that is installed may be
  /// of the very entry that was applied last.
  void distrust(raft::group_id group);
  /// Deletes all of the group's state in one synced write. From 1 MiB on, it also compacts the key
  /// range to free the space. The group must not be running; it counts as new when it is next
  /// opened. Views that its earlier openers take afterwards fail with fenced.
  status erase(raft::group_id group) { return erase_all({&group, 1}); }
  /// The same with one sync for all.
  status erase_all(std::span<const raft::group_id> groups);
  /// Call it periodically. It frees the space of erased keys if `is_needed`, or if that is worth a
  /// compaction, and blocks meanwhile.
  void reclaim(bool is_needed);
  /// Rewrites all files, so that none has a key or value that was erased or overwritten before the
  /// call. Commits continue. While an older view is in the way it calls `wait`, which should pause,
  /// and fails with stalled if that returns false.
  status scrub(const std::function<bool()>& wait);
  /// Tells replicas apart that ought to be the same.
  raft::expected<content, status> content_of(raft::group_id group) const;
  /// RocksDB's estimate for an open group, otherwise 0. Reads no data, but may read table indexes.
  [[nodiscard]] std::uint64_t estimated_bytes(raft::group_id group) const;
  /// Applied changes that the database does not have yet, and their limit.
  [[nodiscard]] std::uint64_t held_bytes() const;
  [[nodiscard]] std::uint64_t held_bytes_max() const;
  /// Whether the last attempt to write what is held failed for lack of disk space.
  [[nodiscard]] bool is_out_of_space() const;

 private:
  class impl;
  explicit state_store(std::shared_ptr<impl> held);
  std::shared_ptr<impl> impl_;
};

}  // namespace troupe::persistence
