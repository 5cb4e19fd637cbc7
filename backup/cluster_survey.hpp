// cluster_survey: what a restore needs to know about the cluster around its node. Independent of
// backups. Thread-safe.
#pragma once

#include <cstdint>
#include <vector>

#include "codec/group_level.hpp"
#include "raft/types.hpp"

namespace troupe {
class node;
}

namespace troupe::groups {

/// This node and those that it is connected to, sorted.
std::vector<raft::node_id> reached_nodes(node& from);

/// The highest feature level of the node's groups, which all others will reach.
codec::group_level agreed_level(node& from);
/// Whether all nodes support a higher level, as in a cluster that has just started.
bool is_level_rising(node& from);

/// The median time of the reached nodes, so that one wrong clock in three changes nothing. Blocks.
std::uint64_t median_time_ms(node& from);

}  // namespace troupe::groups
