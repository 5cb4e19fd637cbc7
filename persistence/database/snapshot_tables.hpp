// snapshot_tables: reads the records of a snapshot's files in order, and writes such files from
// records. Independent of the state store.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "codec/backup_format.hpp"
#include "persistence/snapshot.hpp"
#include "persistence/status.hpp"
#include "raft/expected.hpp"

namespace rocksdb {
struct Options;
class SstFileWriter;
}  // namespace rocksdb

namespace troupe::persistence {

/// Writes a sequence of tables, each up to the maximum size.
class table_writer {
 public:
  table_writer(const rocksdb::Options& options, std::string directory, std::uint64_t table_bytes,
               table_origin origin = table_origin::unknown);
  ~table_writer();
  table_writer(const table_writer&) = delete;
  table_writer& operator=(const table_writer&) = delete;

  status put(const std::string& key, std::string_view value);
  status end();
  [[nodiscard]] std::vector<snapshot_file> take_files() { return std::move(files_); }

 private:
  status begin();

  std::unique_ptr<rocksdb::Options> options_;
  std::string directory_;
  std::uint64_t table_bytes_;
  table_origin origin_;
  std::string path_;
  std::unique_ptr<rocksdb::SstFileWriter> open_;
  std::vector<snapshot_file> files_;
};

/// Not thread-safe.
class snapshot_records {
 public:
  static raft::expected<std::unique_ptr<snapshot_records>, status> open(
      const std::string& directory);
  ~snapshot_records();
  snapshot_records(const snapshot_records&) = delete;
  snapshot_records& operator=(const snapshot_records&) = delete;

  [[nodiscard]] const snapshot_manifest& manifest() const { return manifest_; }
  /// The processor's and the host's records in order; empty after the last. The views are valid
  /// until the next call.
  raft::expected<std::optional<codec::backup_record>, status> next();

 private:
  class open_table;
  snapshot_records(std::string directory, snapshot_manifest manifest);

  std::string directory_;
  snapshot_manifest manifest_;
  std::size_t file_ = 0;
  std::unique_ptr<open_table> table_;
};

/// Builds a snapshot of the group at `point` in `directory` from sorted records. Not thread-safe.
class snapshot_maker {
 public:
  static raft::expected<std::unique_ptr<snapshot_maker>, status> begin(
      const std::string& directory, raft::group_id group, raft::snapshot_point point,
      table_origin origin = table_origin::unknown);
  status put(const codec::backup_record& r);
  /// The next record may sort before the last one, provided that no two tables overlap.
  status end_table() { return tables_.end(); }
  status finish();

 private:
  snapshot_maker(std::string directory, raft::group_id group, raft::snapshot_point point,
                 table_origin origin);
  status put_point();

  std::string directory_;
  snapshot_manifest manifest_;
  table_writer tables_;
  bool has_point_ = false;
};

}  // namespace troupe::persistence
