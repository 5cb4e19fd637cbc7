#include "persistence/database/deleted_data.hpp"

#include <rocksdb/db.h>
#include <rocksdb/metadata.h>

#include <algorithm>
#include <iterator>
#include <random>
#include <set>

#include "persistence/rocks_status.hpp"

namespace troupe::persistence {
namespace {

/// Each step frees its input before the next begins, so little free space is enough. Null bounds
/// rewrite every table, even one that another compaction has just written.
status compact_in_steps(rocksdb::DB& db, const rocksdb::Slice* first, const rocksdb::Slice* last,
                        std::atomic<bool>& is_cancelled) {
  constexpr std::uint64_t step_bytes = 64U << 20U;
  const auto usual_bytes = db.GetOptions().max_compaction_bytes;
  const auto limit_steps = [&](std::uint64_t bytes) {
    if (usual_bytes <= step_bytes) return;
    db.SetOptions({{"max_compaction_bytes", std::to_string(bytes)}}).PermitUncheckedError();
  };
  rocksdb::CompactRangeOptions how;
  how.exclusive_manual_compaction = false;
  how.bottommost_level_compaction = first == nullptr
                                        ? rocksdb::BottommostLevelCompaction::kForce
                                        : rocksdb::BottommostLevelCompaction::kForceOptimized;
  how.canceled = &is_cancelled;
  limit_steps(step_bytes);
  const auto done = db.CompactRange(how, first, last);
  limit_steps(usual_bytes);
  return to_status(done, "compact", db.GetName());
}

bool has_snapshot_before(rocksdb::DB& db, std::uint64_t sequence) {
  std::uint64_t oldest = 0;  // also without any snapshot
  db.GetIntProperty(rocksdb::DB::Properties::kOldestSnapshotSequence, &oldest);
  return oldest != 0 && oldest < sequence;
}

/// Whether one of these files can hold keys and still exists, unless it is a table in use.
bool has_obsolete_file(rocksdb::DB& db, const std::vector<std::string>& names) {
  std::vector<rocksdb::LiveFileMetaData> tables;
  db.GetLiveFilesMetaData(&tables);
  std::set<std::string> live;
  for (const auto& table : tables) live.insert(table.relative_filename);
  return std::ranges::any_of(names, [&](const std::string& name) {
    const bool has_keys =
        name.ends_with(".sst") || name.ends_with(".log") || name.starts_with("MANIFEST-");
    return has_keys && !live.contains(name) &&
           !db.GetEnv()->FileExists(db.GetName() + '/' + name).IsNotFound();
  });
}

}  // namespace

std::uint64_t estimate_stored_bytes(rocksdb::DB& db, const std::vector<std::string_view>& keys) {
  constexpr std::size_t reads_max = 8;
  std::vector<std::string_view> sample;
  std::sample(keys.begin(), keys.end(), std::back_inserter(sample), reads_max,
              std::mt19937_64(db.GetLatestSequenceNumber()));
  rocksdb::ReadOptions reads;
  reads.fill_cache = false;
  std::uint64_t bytes = 0;
  for (const auto key : sample) {
    rocksdb::PinnableSlice value;
    if (db.Get(reads, db.DefaultColumnFamily(), key, &value).ok()) {
      bytes += key.size() + value.size();
    }
  }
  return sample.empty() ? 0 : bytes * keys.size() / sample.size();
}

void deleted_data::compact(std::string_view first, std::string_view last) {
  const std::lock_guard turn(compacting_);
  const rocksdb::Slice from(first);
  const rocksdb::Slice to(last);
  static_cast<void>(compact_in_steps(db_, &from, &to, is_cancelled_));
}

status deleted_data::rewrite_tables() {
  const std::lock_guard turn(compacting_);
  // A compaction ends at the deepest level that has tables when it starts. If that is not the last
  // level, a concurrent one can carry old values past it.
  std::string last_level_tables;
  db_.GetProperty(
      rocksdb::DB::Properties::kNumFilesAtLevelPrefix + std::to_string(db_.NumberLevels() - 1),
      &last_level_tables);
  auto done = compact_in_steps(db_, nullptr, nullptr, is_cancelled_);
  if (!done.ok() || last_level_tables != "0") return done;
  return compact_in_steps(db_, nullptr, nullptr, is_cancelled_);
}

/// The MANIFEST has the first and last key of every table that has existed since it was created.
/// RocksDB replaces it only when it is too long, and that limit is fixed while the database is
/// open. So this flushes a table whose first key exceeds the limit, which also replaces the
/// write-ahead log, and then compacts that table away. The key belongs to no group, and is only
/// deleted. It must suffice alone, because a concurrent write becomes the table's last key.
status deleted_data::replace_manifest() {
  const std::lock_guard turn(compacting_);
  const std::string filler(db_.GetDBOptions().max_manifest_file_size, '\0');
  const rocksdb::Slice key(filler);
  auto written = db_.Delete({}, key);
  if (written.ok()) written = db_.Flush({});
  if (!written.ok()) return to_status(written, "flush", db_.GetName());
  return compact_in_steps(db_, &key, &key, is_cancelled_);
}

status deleted_data::scrub(const std::function<bool()>& wait) {
  // A compaction keeps every version that a snapshot can read.
  for (const auto now = db_.GetLatestSequenceNumber(); has_snapshot_before(db_, now);) {
    if (!wait()) return {status_code::stalled, "a backup or a query still reads an older state"};
  }
  if (auto done = rewrite_tables(); !done.ok()) return done;
  auto& env = *db_.GetEnv();
  std::vector<std::string> names;
  if (const auto listed = env.GetChildren(db_.GetName(), &names); !listed.ok()) {
    return to_status(listed, "list", db_.GetName());
  }
  if (auto done = replace_manifest(); !done.ok()) return done;
  // This makes RocksDB search its folder. It otherwise overlooks for hours a write-ahead log that
  // had no complete record when the database was opened.
  db_.DisableFileDeletions().PermitUncheckedError();
  db_.EnableFileDeletions().PermitUncheckedError();
  // RocksDB deletes a file in the background, after its last reader.
  while (has_obsolete_file(db_, names)) {
    if (!wait()) return {status_code::stalled, "a backup or a query still reads an older file"};
  }
  for (const auto& name : names) {
    // RocksDB's errors may quote keys.
    if (!name.starts_with("LOG")) continue;
    const auto path = db_.GetName() + '/' + name;
    if (const auto gone = env.DeleteFile(path); !gone.ok()) return to_status(gone, "delete", path);
  }
  return {};
}

}  // namespace troupe::persistence
