// shard_builder: builds the first states of a node's new shards from the frozen old ones, and
// installs them under ids that have no replica yet. Independent of other nodes and of the
// directory.
//
// When the count rises, each new shard takes its bulk rows (durable/reshard/bulk_rows.hpp) from one
// old shard, which is on the same node and has them in key order. They go straight into table
// files, so the build reads and writes them once, and sends none. The other rows pass through a
// temporary database. When the count falls, all rows do. The build holds 24 bytes in memory for
// each actor with tables in one old shard.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "backup/resharding/frozen_shards.hpp"
#include "persistence/state_store.hpp"

namespace troupe::groups {

struct shard_build {
  raft::node_id self;
  placement::resharding_record attempt;
  std::vector<frozen_shard> from;
  bool has_workers = false;
  /// Whether bulk rows go straight into files, if the count rises. That takes about ten files for
  /// each shard, which a small one does not repay. The states are the same either way.
  bool is_large = false;
  std::string directory;  ///< for temporary files; replaced, and deleted afterwards
  std::function<bool()> is_cancelled = [] { return false; };
};

/// Returns the hashes for placement::report_built once the states are durable, or why it failed.
/// Replaces what an earlier call has left of them. Blocks.
raft::expected<std::vector<std::uint64_t>, std::string> build_shards(
    const shard_build& job, persistence::state_store& states);

}  // namespace troupe::groups
