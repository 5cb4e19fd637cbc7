// table_write: see the header.
#include "persistence/database/table_write.hpp"

#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/sst_file_writer.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>

#include "codec/prefetch.hpp"
#include "persistence/rocks_status.hpp"

namespace troupe::persistence {
namespace {

std::string unfinished_table_path(const rocksdb::DB& db) {
  return db.GetName() + "/written-back.new";
}

/// As young levels have it, see set_common_options(); and what was written is soon read again.
rocksdb::Options options_of_tables(const rocksdb::DB& db) {
  auto options = db.GetOptions();
  options.bottommost_compression = rocksdb::kDisableCompressionOption;
  return options;
}

rocksdb::Status fill(rocksdb::SstFileWriter& table, std::span<const change> sorted) {
  rocksdb::Status outcome;
  for (std::size_t i = 0; i < sorted.size(); ++i) {
    // The changes lie in the order of their writes.
    if (const auto ahead = i + codec::prefetch_distance; ahead < sorted.size()) {
      codec::prefetch(sorted[ahead].key());
      codec::prefetch(sorted[ahead].value());
    }
    const auto& c = sorted[i];
    outcome = c.is_erased ? table.Delete(c.key()) : table.Put(c.key(), c.value());
    if (!outcome.ok()) break;
  }
  return outcome.ok() ? table.Finish() : outcome;
}

bool is_positive(rocksdb::DB& db, const std::string& property) {
  std::uint64_t value = 0;
  return db.GetIntProperty(property, &value) && value > 0;
}

/// A table is durable at once. Were it so before what batches wrote earlier, a power loss could
/// take those and leave it: the database has to stay as it was at one moment.
rocksdb::Status secure_batches(rocksdb::DB& db) {
  if (!is_positive(db, rocksdb::DB::Properties::kNumEntriesActiveMemTable) &&
      !is_positive(db, rocksdb::DB::Properties::kNumImmutableMemTable)) {
    return {};
  }
  rocksdb::FlushOptions options;
  options.wait = true;
  return db.Flush(options);
}

/// RocksDB looks for a new table's first key in the others while it holds the mutex that every
/// reader needs. After this it finds the blocks in its cache, and does not wait for the disk there.
void cache_blocks_at(rocksdb::DB& db, std::string_view key) {
  rocksdb::ReadOptions reads;
  reads.max_skippable_internal_keys = 1;
  const std::unique_ptr<rocksdb::Iterator> at(db.NewIterator(reads));
  at->Seek(key);
}

}  // namespace

bool is_crowded(rocksdb::DB& db) {
  return is_positive(db, rocksdb::DB::Properties::kIsWriteStopped) ||
         is_positive(db, rocksdb::DB::Properties::kActualDelayedWriteRate);
}

std::uint64_t table_bytes_min_for(rocksdb::DB& db, std::uint64_t in_small_database) {
  constexpr std::uint64_t step_bytes = 16U << 20U;
  constexpr std::uint64_t steps_max = 4;  // half a memtable, with the default options
  std::uint64_t stored = 0;
  db.GetIntProperty(rocksdb::DB::Properties::kLiveSstFilesSize, &stored);
  return in_small_database * std::clamp<std::uint64_t>(stored / step_bytes, 1, steps_max);
}

status delete_unfinished_table(rocksdb::DB& db) {
  const auto path = unfinished_table_path(db);
  if (db.GetEnv()->FileExists(path).IsNotFound()) return {};
  return to_status(db.GetEnv()->DeleteFile(path), "delete", path);
}

status write_table(rocksdb::DB& db, std::span<const change> sorted) {
  const auto path = unfinished_table_path(db);
  // After a crash this may be a second name of a table that the database has: it must not be
  // written to.
  if (auto deleted = delete_unfinished_table(db); !deleted.ok()) return deleted;
  constexpr bool is_read_again = true;
  const auto options = options_of_tables(db);
  rocksdb::SstFileWriter table(rocksdb::EnvOptions(options), options, nullptr, !is_read_again);
  auto outcome = table.Open(path);
  if (outcome.ok()) outcome = fill(table, sorted);
  if (!outcome.ok()) return to_status(outcome, "write", path);
  outcome = secure_batches(db);
  if (!outcome.ok()) return to_status(outcome, "flush", db.GetName());
  cache_blocks_at(db, sorted.front().key());
  rocksdb::IngestExternalFileOptions how;
  how.move_files = true;
  how.failed_move_fall_back_to_copy = true;
  how.write_global_seqno = false;  // a file that is linked in place is not written to
  return to_status(db.IngestExternalFile({path}, how), "ingest a table into", db.GetName());
}

}  // namespace troupe::persistence
