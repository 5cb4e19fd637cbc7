// operations: what an operator does with a resharding, through any node: check, begin, watch and
// cancel it. Independent of HTTP and of the steps in between. All functions block.
//
// Common errors: unknown_group; that of reading the directory.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "backup/resharding/resharder.hpp"
#include "backup/resharding/rules.hpp"

namespace troupe::groups {

struct checked_resharding {
  placement::begin_resharding command;  ///< for change_directory()
  std::uint64_t data_bytes = 0;         ///< of one replica of each shard, on disk
  resharding_cost cost{};               ///< the highest of any node
};

/// Changes nothing. Error refused: names what prevents it, such as a node without the space.
raft::expected<checked_resharding, error> check_resharding(const resharder& via,
                                                           const std::string& app,
                                                           std::uint32_t count);

struct resharding_progress {
  std::uint32_t shard_count = 0;
  placement::resharding_record attempt{};  ///< the last one; its number is 0 if there was none
  bool is_starting = false;                ///< it is done, but a new shard does not respond yet
  std::map<raft::node_id, std::uint64_t>
      read_bytes{};  ///< while it builds, of the nodes that respond
};
raft::expected<resharding_progress, error> progress_of_resharding(const resharder& via,
                                                                  const std::string& app);

/// Does nothing if the app is not being resharded. Error refused: the new shards have just taken
/// over.
error abort_resharding(const resharder& via, const std::string& app);

}  // namespace troupe::groups
