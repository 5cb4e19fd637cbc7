// founding_messages: the texts that tell an operator what a founding waits for. Pure.
#pragma once

#include <map>
#include <string>

#include "cluster/founding/founder.hpp"

namespace troupe::groups {

using node_addresses = std::map<raft::node_id, std::string>;

/// E.g. "node 3 (host:port), node 4 (host:port)"; empty without obstacles.
std::string awaited_nodes(const std::map<raft::node_id, obstacle>& obstacles,
                          const node_addresses& addresses);

/// For the log of an empty node that cannot found a cluster; empty while the outcome is open. It
/// suggests --begin-incomplete only if no obstacle is a node that responds or has data.
std::string why_no_new_cluster(const std::map<raft::node_id, obstacle>& obstacles,
                               const node_addresses& addresses);

}  // namespace troupe::groups
