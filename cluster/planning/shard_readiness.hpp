// shard_readiness: which replicas a node's readiness depends on, now that a node holds only some
// shards. Independent of how replicas are asked. See docs/internals/membership.md#readiness. Never
// blocks.
//
// A placed group without a leader counts only for its first five election timeouts on the node. A
// kind's group counts only if the node had a replica of it at its start, or every creation would
// make the node unready for a moment. The directory counts once placement is enabled, or if the
// node has kinds and no other group counts.
//
//   an app                                  the node is
//   can be created, but does not exist yet  not ready
//   exists with another shard count         not ready
//   waits for other nodes                   ready, so that the rollout reaches those nodes
//   is missing from the node's program      ready, so that a rollout can remove the app; its HTTP
//                                           requests get the retriable no_leader
#pragma once

#include <set>
#include <string>
#include <vector>

#include "cluster/cluster_parts.hpp"

namespace troupe::groups {

struct readiness_scope {
  std::vector<group_entry_ptr> replicas;  ///< each must be ready
  std::vector<std::string> missing;       ///< reasons: apps and shards that do not run here yet
};

/// Whether this node's program has added an app or a group with this name.
bool is_used_by_program(const cluster_parts& node, const std::string& name);

/// Leaves out the fixed groups that are `dispensable`.
readiness_scope scope_of_readiness(const cluster_parts& node,
                                   const std::vector<unaccounted_replica>& unaccounted,
                                   const std::set<std::string>& dispensable = {});

/// Keeps the first reasons for each kind, and counts the others.
std::vector<std::string> summed_up(const app_table& apps, std::vector<std::string> reasons);

/// Whether this is a shard that only lacks a leader, and has had time to find one. Other nodes
/// cannot serve it either, so it does not make this one unready.
bool is_leaderless_shard(const node_facts& facts, const group_entry& entry,
                         const group_status& status);

}  // namespace troupe::groups
