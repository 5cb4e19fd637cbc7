// rocks_database: see the header.
#include "persistence/database/rocks_database.hpp"

#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/listener.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/options_util.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <charconv>

#include "persistence/database/info_log.hpp"
#include "persistence/database/rocks_pointer.hpp"
#include "persistence/durable_file.hpp"
#include "persistence/private_directory.hpp"
#include "persistence/rocks_status.hpp"

namespace troupe::persistence {
namespace {

/// Makes a failed write to the write-ahead log final. RocksDB's own recovery from a full disk keeps
/// the broken log writer if there is no memtable to flush, and the next write fails an assertion.
class no_recovery_from_wal_errors final : public rocksdb::EventListener {
 public:
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override {
    const bool is_of_wal = reason == rocksdb::BackgroundErrorReason::kWriteCallback;
    if (is_of_wal && error->severity() < rocksdb::Status::kFatalError) {
      *error = rocksdb::Status(*error, rocksdb::Status::kFatalError);
    }
  }
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason /*reason*/, rocksdb::Status error,
                            bool* may_recover) override {
    if (error.severity() >= rocksdb::Status::kFatalError) *may_recover = false;
  }
};

/// RocksDB would accept no more writes after a compaction that could not open a file. It has
/// changed nothing, so without that error RocksDB repeats it a second later.
class repeated_compactions final : public rocksdb::EventListener {
 public:
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override {
    if (reason == rocksdb::BackgroundErrorReason::kCompaction &&
        error->ToString().find(no_descriptors_text) != std::string::npos) {
      *error = rocksdb::Status::OK();
    }
  }
};

bool has_lz4() {
  const auto supported = rocksdb::GetSupportedCompressions();
  return std::find(supported.begin(), supported.end(), rocksdb::kLZ4Compression) != supported.end();
}

status create_version(rocksdb::DB& db, const std::string& key, std::string_view version) {
  const std::unique_ptr<rocksdb::Iterator> any(db.NewIterator({}));
  any->SeekToFirst();
  if (any->Valid() || !any->status().ok()) {
    return {status_code::corrupt, db.GetName() + " holds data, but its format record is missing"};
  }
  rocksdb::WriteOptions writes;
  writes.sync = true;
  return to_status(db.Put(writes, key, rocksdb::Slice(version.data(), version.size())),
                   "write format version in", db.GetName());
}

status check_version(rocksdb::DB& db, const std::string& key, std::string_view version) {
  std::string found;
  const auto outcome = db.Get({}, key, &found);
  if (outcome.IsNotFound()) {
    return create_version(db, key, version);
  }
  if (!outcome.ok()) {
    return to_status(outcome, "read format version in", db.GetName());
  }
  if (found != version) {
    return {status_code::mismatch, db.GetName() + " has format '" + found +
                                       "', this program reads '" + std::string(version) +
                                       "'; use the program that wrote it"};
  }
  return {};
}

/// A directory is there for good only when its parent has been synced. One that is found may have
/// been made by a process that did not get to that.
rocksdb::Status create_directory(rocksdb::Env& env, const std::string& path) {
  auto outcome = env.CreateDirIfMissing(path);
  std::unique_ptr<rocksdb::Directory> parent;
  if (outcome.ok()) {
    outcome = env.NewDirectory(parent_of(path), &parent);
  }
  return outcome.ok() ? parent->Fsync() : outcome;
}

/// The version of RocksDB that last opened the database, from its newest OPTIONS file; empty if
/// that is unknown.
std::string last_rocksdb_version(rocksdb::Env& env, const std::string& path) {
  constexpr std::string_view label = "rocksdb_version=";
  std::string name;
  std::string text;
  if (!rocksdb::GetLatestOptionsFileName(path, &env, &name).ok() ||
      !rocksdb::ReadFileToString(&env, path + '/' + name, &text).ok()) {
    return {};
  }
  const auto at = text.find(label);
  if (at == std::string::npos) return {};
  text.erase(0, at + label.size());
  return text.substr(0, text.find_first_not_of("0123456789."));
}

/// A later major version can write a MANIFEST that this one takes for corrupt, and no option
/// prevents that. Such a state must not be discarded, because every node may have one.
status open_failure(const rocksdb::Status& outcome, rocksdb::Env& env, const std::string& path) {
  const auto writer = outcome.IsCorruption() ? last_rocksdb_version(env, path) : std::string();
  int major = 0;
  std::from_chars(writer.data(), writer.data() + writer.size(), major);
  if (major <= ROCKSDB_MAJOR) return to_status(outcome, "open", path);
  return {
      status_code::mismatch,
      path + " was written by RocksDB " + writer + ", and this program's RocksDB " +
          rocksdb::GetRocksVersionAsString() + " cannot read it (" +
          (outcome.getState() == nullptr ? "" : outcome.getState()) +
          "). The data is probably intact: start the earlier package again. To change packages, "
          "replace one node at a time with an empty one, or restore a backup"};
}

}  // namespace

status create_database_directory(rocksdb::Env& env, const std::string& path) {
  auto created = to_status(create_directory(env, path), "create", path);
  return created.ok() ? make_private(path) : created;
}

rocksdb::BlockBasedTableOptions portable_table_options() {
  rocksdb::BlockBasedTableOptions table;
  table.format_version = 5;  // RocksDB 9 defaults to 6, which 7.8 cannot read
  table.checksum = rocksdb::kXXH3;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  return table;
}

void set_common_options(rocksdb::Options& options) {
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(portable_table_options()));
  options.create_if_missing = true;
  options.paranoid_checks = true;
  // A failed sync must stay failed: on Linux the pages that could not be written are dropped, so a
  // resumed write would report success over a hole.
  options.max_bgerror_resume_count = 0;
  options.info_log_level = rocksdb::WARN_LEVEL;
  options.keep_log_file_num = 3;
  options.stats_dump_period_sec = 0;
  options.stats_persist_period_sec = 0;
  options.max_background_jobs = 2;
  // A table that reaches the disk all at once delays the log's syncs, and so every group's writes.
  options.bytes_per_sync = 1U << 20U;
  options.strict_bytes_per_sync = true;
  options.level_compaction_dynamic_level_bytes = true;
  // Young levels are rewritten or dropped soon: compressing them buys little.
  options.compression = rocksdb::kNoCompression;
  options.bottommost_compression = has_lz4() ? rocksdb::kLZ4Compression : rocksdb::kNoCompression;
}

raft::expected<std::shared_ptr<rocksdb::DB>, status> open_database(const rocksdb::Options& options,
                                                                   const std::string& path,
                                                                   const std::string& version_key,
                                                                   std::string_view version) {
  if (auto created = create_database_directory(*options.env, path); !created.ok()) {
    return raft::unexpected(std::move(created));
  }
  auto guarded = options;
  guarded.info_log = make_info_log(path);
  guarded.listeners.push_back(std::make_shared<no_recovery_from_wal_errors>());
  guarded.listeners.push_back(std::make_shared<repeated_compactions>());
  rocks_pointer opened = nullptr;
  const auto outcome = rocksdb::DB::Open(guarded, path, &opened);
  if (!outcome.ok()) {
    return raft::unexpected(open_failure(outcome, *options.env, path));
  }
  std::shared_ptr<rocksdb::DB> db = take_database(opened);
  if (auto checked = check_version(*db, version_key, version); !checked.ok()) {
    return raft::unexpected(std::move(checked));
  }
  return db;
}

}  // namespace troupe::persistence
