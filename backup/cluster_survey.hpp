// cluster_survey: what a backup or restore needs to know about the cluster around its node.
// Independent of backup files. Thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "codec/group_level.hpp"
#include "raft/types.hpp"
#include "troupe/status.hpp"

namespace troupe {
class node;
}

namespace troupe::groups {

/// This node and those that it is connected to, sorted.
std::vector<raft::node_id> reached_nodes(node& from);

/// Of this node's replicas of these groups, by ID. Leaves out those that it does not run. Blocks.
std::map<raft::group_id, group_status> local_statuses(node& on,
                                                      const std::vector<raft::group_id>& groups);

/// False on a node that has yet to join, and in a cluster that 0.6.0 began without all its members.
bool has_directory(node& from);
/// Whether this node reaches a majority of the directory's voters.
bool reaches_directory(node& from);

/// The highest feature level of the node's groups, which all others will reach.
codec::group_level agreed_level(node& from);
/// Whether all nodes support a higher level, as in a cluster that has just started.
bool is_level_rising(node& from);

/// The median time of the reached nodes, so that one wrong clock in three changes nothing. Blocks.
std::uint64_t median_time_ms(node& from);

}  // namespace troupe::groups
