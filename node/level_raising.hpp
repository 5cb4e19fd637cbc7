// level_raising: raises the cluster's feature level although nodes have a lower `level_max`, which
// ends the rollback window without a restart. Independent of HTTP.
//
// `level_max` only keeps the level from rising by itself. A node that learns of a higher level of
// its cluster *adopts* it: it announces that level in its hellos, rejects older programs, and
// proposes the level in the groups that it leads. Adopting writes nothing; the data directory is
// raised with the first such entry, as always. A node that restarts before that, or with a new
// disk, is rejected for its level, and adopts the one that the rejection names. So no node is left
// behind, and none stores a level that its own program cannot read.
#pragma once

#include <functional>

#include "codec/group_level.hpp"
#include "codec/hello.hpp"
#include "troupe/error.hpp"
#include "troupe/node.hpp"

namespace troupe::groups {

/// From now on the node can adopt levels.
void serve_levels(node::internals& on);

/// All nodes adopt this program's newest level, if all respond and support it. Idempotent. `done`
/// is called once, on any thread. Errors: unreachable and refused, if nothing was changed;
/// outcome_unknown.
void raise_cluster_level(node& via, std::function<void(const error&)> done);

/// For a level that this node's cluster has reached. Idempotent; never blocks.
void adopt_level(const node::internals& on, codec::group_level level);

/// Adopts the cluster's level if that is why `peer` has rejected this node, and if `peer` is a
/// voter with a known data directory or this node has no data.
void adopt_level_of(node::internals& on, raft::node_id peer, const codec::hello_reply& rejection);

}  // namespace troupe::groups
