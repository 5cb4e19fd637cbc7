#include "persistence/database/state_transfer.hpp"

#include <rocksdb/db.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/table_properties.h>
#include <rocksdb/write_batch.h>

#include <cstdio>
#include <filesystem>
#include <optional>
#include <utility>
#include <vector>

#include "codec/backup_format.hpp"
#include "persistence/database/cluster_records.hpp"
#include "persistence/database/snapshot_tables.hpp"
#include "persistence/durable_file.hpp"
#include "persistence/private_directory.hpp"
#include "persistence/rocks_status.hpp"

namespace troupe::persistence {
namespace {

using raft::unexpected;

/// The keys of one generation as they stand at one moment, in order.
class frozen_generation {
 public:
  frozen_generation(rocksdb::DB& db, const state_generation& generation)
      : db_(db),
        generation_(generation),
        snapshot_(db.GetSnapshot()),
        end_key_(end_of_prefix(generation_prefix(generation))),
        end_(end_key_) {
    rocksdb::ReadOptions reads;
    reads.snapshot = snapshot_;
    reads.fill_cache = false;  // what is read once must not drive out what is read often
    reads.iterate_upper_bound = &end_;
    at_.reset(db.NewIterator(reads));
  }
  ~frozen_generation() {
    at_.reset();
    db_.ReleaseSnapshot(snapshot_);
  }
  frozen_generation(const frozen_generation&) = delete;
  frozen_generation& operator=(const frozen_generation&) = delete;

  /// absent: the group has applied nothing yet.
  [[nodiscard]] raft::expected<applied_point, status> point() const {
    return record(state_space::applied, decode_applied_point);
  }
  [[nodiscard]] raft::expected<applied_configuration, status> configuration() const {
    return record(state_space::configuration, decode_applied_configuration);
  }

  /// Calls visit(space, key within the space, value) until it fails.
  template <class Visit>
  status for_each(const Visit& visit) {
    for (at_->Seek(generation_prefix(generation_)); at_->Valid(); at_->Next()) {
      const auto key = at_->key().ToStringView();
      const auto space = static_cast<state_space>(key[state_prefix_bytes - 1]);
      auto done = visit(space, key.substr(state_prefix_bytes), at_->value().ToStringView());
      if (!done.ok()) return done;
    }
    return to_status(at_->status(), "read state in", db_.GetName());
  }

 private:
  template <class Record>
  [[nodiscard]] raft::expected<Record, status> record(
      state_space space,
      std::optional<Record> (*decode)(std::string_view, std::string_view)) const {
    rocksdb::ReadOptions reads;
    reads.snapshot = snapshot_;
    const auto key = state_key(generation_, space);
    std::string value;
    const auto outcome = db_.Get(reads, key, &value);
    const std::string group = "group " + to_string(generation_.group);
    if (outcome.IsNotFound()) {
      return unexpected(status(status_code::absent, group + " has applied nothing yet"));
    }
    if (!outcome.ok()) {
      return unexpected(to_status(outcome, "read state of " + group + " in", db_.GetName()));
    }
    auto decoded = decode(key, value);
    if (!decoded) {
      return unexpected(status(status_code::corrupt, "state of " + group + " in " + db_.GetName() +
                                                         ": a record is corrupt"));
    }
    return *std::move(decoded);
  }

  rocksdb::DB& db_;
  state_generation generation_;
  const rocksdb::Snapshot* snapshot_;
  std::string end_key_;
  rocksdb::Slice end_;
  std::unique_ptr<rocksdb::Iterator> at_;
};

/// Under the keys that the state will have where it is installed: a generation of its own.
status write_tables(frozen_generation& from, const snapshot_manifest& manifest,
                    const applied_configuration& peers, table_writer& tables) {
  const state_generation target{manifest.group, manifest.point.index};
  return from.for_each([&](state_space space, std::string_view key, std::string_view value) {
    const std::string to = state_key(target, space).append(key);
    switch (space) {
      case state_space::applied:
        return tables.put(to,
                          encode_applied_point(to, {manifest.point.index, manifest.point.term}));
      case state_space::configuration:
        return tables.put(to, encode_applied_configuration(to, peers));
      default:
        return tables.put(to, value);
    }
  });
}

status delete_range(rocksdb::DB& db, const std::string& from, const std::string& to) {
  rocksdb::ReadOptions reads;
  const rocksdb::Slice end(to);
  reads.iterate_upper_bound = &end;
  const std::unique_ptr<rocksdb::Iterator> at(db.NewIterator(reads));
  // Each range deletion slows the reads of all groups until the next flush.
  constexpr std::uint32_t single_deletions_max = 32;
  rocksdb::WriteBatch singly;
  for (at->Seek(from); at->Valid() && singly.Count() < single_deletions_max; at->Next()) {
    singly.Delete(at->key()).PermitUncheckedError();
  }
  if (!at->Valid()) {
    auto read = to_status(at->status(), "read state in", db.GetName());
    if (!read.ok() || singly.Count() == 0) return read;
    return to_status(db.Write({}, &singly), "write state in", db.GetName());
  }
  return to_status(db.DeleteRange({}, db.DefaultColumnFamily(), from, to), "write state in",
                   db.GetName());
}

/// Whatever is taken over unseen must hold keys of this generation only, and delete nothing: other
/// groups' data lie in the same database.
status check_table(rocksdb::SstFileReader& table, const std::string& path,
                   const std::string& prefix) {
  if (const auto opened = table.Open(path); !opened.ok()) {
    if (auto why = to_status(opened, "open", path); why.code() == status_code::lacking) return why;
    return {status_code::corrupt, path + " is not a table file: " + opened.ToString()};
  }
  // The manifest's checksum covers the file as the sender read it back, damage included.
  if (auto whole = to_status(table.VerifyChecksum(), "verify", path); !whole.ok()) return whole;
  const auto holds = table.GetTableProperties();
  rocksdb::ReadOptions reads;
  reads.fill_cache = false;
  const std::unique_ptr<rocksdb::Iterator> at(table.NewIterator(reads));
  at->SeekToFirst();
  bool fits = at->Valid() && at->key().starts_with(prefix);
  at->SeekToLast();
  fits = fits && at->Valid() && at->key().starts_with(prefix) && holds->num_deletions == 0 &&
         holds->num_range_deletions == 0 && holds->num_merge_operands == 0;
  return fits ? status() : status(status_code::corrupt, path + " contains keys outside its group");
}

/// Of a table that is checked.
status write_as_batch(rocksdb::DB& db, rocksdb::SstFileReader& table, const std::string& path) {
  rocksdb::ReadOptions reads;
  reads.fill_cache = false;
  const std::unique_ptr<rocksdb::Iterator> at(table.NewIterator(reads));
  rocksdb::WriteBatch batch;
  rocksdb::Status done;
  for (at->SeekToFirst(); done.ok() && at->Valid(); at->Next()) {
    done = batch.Put(at->key(), at->value());
  }
  if (auto read = to_status(done.ok() ? at->status() : done, "read", path); !read.ok()) return read;
  return to_status(db.Write({}, &batch), "write state in", db.GetName());
}

/// The records that every generation has, as the manifest tells them.
status check_records(rocksdb::DB& db, const snapshot_manifest& manifest) {
  const frozen_generation now(db, {manifest.group, manifest.point.index});
  const auto point = now.point();
  if (!point && point.error().code() != status_code::absent) return point.error();
  const auto peers = now.configuration();
  const bool fits = point && peers && point->index == manifest.point.index &&
                    point->term == manifest.point.term && peers->peers == manifest.point.peers;
  return fits ? status()
              : status(status_code::corrupt, "snapshot of group " + to_string(manifest.group) +
                                                 ": its tables and its manifest disagree");
}

status make_directory(const std::string& path) {
  std::error_code failed;
  std::filesystem::remove_all(path, failed);
  failed = create_private_directories(path);
  return failed ? status(status_code::io_error, "create " + path + ": " + failed.message())
                : status();
}

}  // namespace

raft::expected<snapshot_manifest, status> export_generation(rocksdb::DB& db,
                                                            const state_generation& generation,
                                                            const std::string& directory,
                                                            std::uint64_t table_bytes) {
  frozen_generation from(db, generation);
  const auto point = from.point();
  if (!point) return unexpected(point.error());
  const auto peers = from.configuration();
  if (!peers) return unexpected(peers.error());
  if (std::filesystem::exists(directory)) {
    return unexpected(status(status_code::mismatch,
                             directory + " already exists; give the snapshot another directory"));
  }
  const std::string unfinished = directory + ".tmp";
  snapshot_manifest manifest{generation.group, {point->index, point->term, peers->peers}, {}};
  auto done = make_directory(unfinished);
  table_writer tables(db.GetOptions(), unfinished, table_bytes);
  if (done.ok()) done = write_tables(from, manifest, *peers, tables);
  if (done.ok()) done = tables.end();
  manifest.files = tables.take_files();
  if (done.ok()) done = write_transient_file(manifest_path(unfinished), encode_manifest(manifest));
  if (done.ok() && std::rename(unfinished.c_str(), directory.c_str()) != 0) {
    done = system_failure("rename to", directory);
  }
  if (!done.ok()) {
    std::error_code ignored;
    std::filesystem::remove_all(unfinished, ignored);
    return unexpected(std::move(done));
  }
  return manifest;
}

status ingest_generation(rocksdb::DB& db, const snapshot_manifest& manifest,
                         const std::string& directory, table_origin origin,
                         std::uint64_t table_bytes_min) {
  const state_generation fresh{manifest.group, manifest.point.index};
  const auto prefix = generation_prefix(fresh);
  // This also caches the blocks that RocksDB reads under its mutex when it takes the files.
  if (auto cleared = delete_range(db, prefix, end_of_prefix(prefix)); !cleared.ok()) {
    return cleared;
  }
  std::vector<std::string> paths;
  for (const auto& file : manifest.files) {
    const auto& path = paths.emplace_back(directory + "/" + file.name);
    const bool may_be_small = manifest.files.size() == 1 && file.bytes < table_bytes_min;
    if (origin == table_origin::this_node && !may_be_small) continue;
    rocksdb::SstFileReader table(db.GetOptions());
    if (auto fine = check_table(table, path, prefix); !fine.ok()) return fine;
    const auto holds = table.GetTableProperties();  // the file may be compressed
    if (may_be_small && holds->raw_key_size + holds->raw_value_size < table_bytes_min) {
      const auto written = write_as_batch(db, table, path);
      return written.ok() ? check_records(db, manifest) : written;
    }
  }
  if (!paths.empty()) {
    rocksdb::IngestExternalFileOptions how;
    how.move_files = true;
    how.failed_move_fall_back_to_copy = true;
    how.write_global_seqno = false;  // a file that is linked in place is not written to
    auto taken = to_status(db.IngestExternalFile(paths, how), "ingest files into", db.GetName());
    if (!taken.ok()) return taken;
  }
  return check_records(db, manifest);
}

status switch_generation(rocksdb::DB& db, const state_generation& generation) {
  const auto key = generation_key(generation.group);
  rocksdb::WriteOptions writes;
  writes.sync = true;
  return to_status(db.Put(writes, key, encode_generation(key, generation.first)), "write state in",
                   db.GetName());
}

status drop_other_generations(rocksdb::DB& db, const state_generation& kept) {
  const auto prefix = generation_prefix(kept);
  auto done = delete_range(db, generation_prefix({kept.group, {}}), prefix);
  if (!done.ok()) return done;
  return delete_range(db, end_of_prefix(prefix),
                      generation_prefix({kept.group, raft::log_index{UINT64_MAX}}));
}

raft::expected<content, status> content_of(rocksdb::DB& db, const state_generation& generation,
                                           const std::atomic<bool>& is_wanted) {
  frozen_generation from(db, generation);
  const auto point = from.point();
  if (!point) return unexpected(point.error());
  codec::content_sum sum;
  auto done =
      from.for_each([&](state_space space, std::string_view key, std::string_view value) -> status {
        if (!is_wanted) return {status_code::fenced, "the state store is closing"};
        if (space == state_space::applied || space == state_space::configuration) return {};
        const codec::backup_record r{static_cast<char>(space), key, value};
        if (!tells_of_cluster(generation.group, r)) sum.add(r);
        return {};
      });
  if (!done.ok()) return unexpected(std::move(done));
  return content{*point, sum.hash()};
}

}  // namespace troupe::persistence
