// status_report: a node's status with only some of its groups, for work on a batch of them.
#pragma once

#include <functional>
#include <vector>

#include "cluster/planning/shard_replicas.hpp"
#include "groups/tables/local_groups.hpp"
#include "troupe/node.hpp"

namespace troupe {

/// Like node::status().
void report_status(const node::internals& node, const std::vector<groups::group_entry_ptr>& asked,
                   std::function<void(node_status)> done);

/// The replicas of kinds that this node should run, but that a failing or hanging factory keeps
/// from starting. They have no status of their own.
std::vector<groups::failed_start> replicas_not_started(const node::internals& node);

}  // namespace troupe
