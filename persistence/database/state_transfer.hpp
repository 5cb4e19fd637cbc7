// state_transfer: a group's state out of the state store's database into files, and from files into
// it. Knows nothing of who may write meanwhile; state_store does.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>

#include "persistence/database/state_keys.hpp"
#include "persistence/database/state_records.hpp"
#include "persistence/snapshot.hpp"
#include "persistence/status.hpp"

namespace rocksdb {
class DB;
}

namespace troupe::persistence {

/// Writes the generation as of now into `directory`, which must not exist and appears when it is
/// complete; writers go on. absent when the group has applied nothing yet.
raft::expected<snapshot_manifest, status> export_generation(rocksdb::DB& db,
                                                            const state_generation& generation,
                                                            const std::string& directory,
                                                            std::uint64_t table_bytes);

/// Puts the files of a snapshot beside the group's present generation, as one that is not current
/// yet. It is durable at the latest with the switch to it. What is left of an attempt that was cut
/// short is removed first. Moves the files. corrupt when they hold anything but that state.
///
/// A snapshot below `table_bytes_min` is written as a batch. RocksDB never merges a table that
/// overlaps nothing, so each small group would keep a file and a place in the MANIFEST.
status ingest_generation(rocksdb::DB& db, const snapshot_manifest& manifest,
                         const std::string& directory, table_origin origin = table_origin::unknown,
                         std::uint64_t table_bytes_min = 0);

/// Makes `generation` the group's current one, durably: the point of no return.
status switch_generation(rocksdb::DB& db, const state_generation& generation);

/// Deletes every generation of the group but this one.
status drop_other_generations(rocksdb::DB& db, const state_generation& kept);

/// XXH3-64 over the point, and over all keys and values of the processor and the host in order: the
/// same on every replica that has applied the same entries.
struct content {
  applied_point point;
  std::uint64_t hash = 0;
};
/// Fails with fenced as soon as `is_wanted` is false.
raft::expected<content, status> content_of(rocksdb::DB& db, const state_generation& generation,
                                           const std::atomic<bool>& is_wanted);

}  // namespace troupe::persistence
