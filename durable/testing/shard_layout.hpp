// shard_layout: which nodes of a simulation hold each shard, by the rules of a real cluster.
// Independent of the rest of the simulation.
#pragma once

#include <cstdint>
#include <vector>

#include "raft/types.hpp"
#include "troupe/outcome.hpp"

namespace troupe::durable {

/// The voters of each shard.
using shard_layout = std::vector<std::vector<raft::node_id>>;

/// `zones` has the zone of each node, from node 1 on. If `replicas` is 0, every node holds every
/// shard.
outcome<shard_layout> lay_out_shards(std::uint32_t shard_count, const std::vector<int>& zones,
                                     int replicas);

}  // namespace troupe::durable
