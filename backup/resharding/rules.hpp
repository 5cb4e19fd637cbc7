// rules: what a node does next for a resharding, and what that costs it. Pure. See
// docs/internals/backup.md#resharding.
//
// Each new shard gets the members of the old shard that has its first slot. A node that is added,
// removed or replaced meanwhile cancels the attempt. So does a rescue of the directory, because a
// lost entry may already have done so, and so does recreating an old shard. If the rescued
// directory has forgotten the attempt, `--cancel` thaws the shards.
//
// Just after a switch, a survivor may have a new shard's state but no replica, which needs the
// directory's quorum. A rescue then lists that shard as lost, but does not recreate it. Repeat the
// rescue: the directory has its quorum by then.
//
// tests/backup/resharding_simulation_test.cpp simulates crashes, and lost, repeated and late
// commands.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "cluster/placement/directory/records.hpp"

namespace troupe::groups {

/// For how long the app stays frozen for a node or a shard that does not respond.
inline constexpr std::uint64_t resharding_timeout_ms = 30'000;

enum class resharding_step : std::uint8_t { wait, build, report, cancel, thaw };

struct resharding_node {
  raft::node_id self;
  bool leads_directory = false;
  bool has_built = false;       ///< as its own disk says; the directory may not know yet
  placement::node_list lost{};  ///< awaited nodes that it has not reached within the timeout
};

/// `attempt` is from a linearizable read, which may be arbitrarily old by now.
resharding_step next_resharding_step(const placement::resharding_record& attempt,
                                     const resharding_node& node);

/// What becomes of a state that a node has built for `group`, or begun to.
enum class built_state : std::uint8_t {
  needed,   ///< a replica may still start from it
  adopted,  ///< one has, and the state is deleted with that replica
  unused,   ///< erase it
};
/// `state` must be at least as new as the directory from which the node has built it.
built_state fate_of_built_state(const placement::directory& state, raft::node_id self,
                                raft::group_id group, bool has_replica);

struct resharding_cost {
  std::uint64_t disk_bytes = 0;  ///< in addition to the old shards
  std::uint64_t pause_ms = 0;
};
struct shard_size {
  std::uint64_t bytes = 0;  ///< on disk
  std::uint64_t rows = 0;
};
resharding_cost estimate_resharding(const placement::resharding_record& attempt, raft::node_id node,
                                    std::span<const shard_size> old_shards);

}  // namespace troupe::groups
