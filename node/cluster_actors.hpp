// cluster_actors: the cluster's rows for the registry's table of shared actors, and the events that
// the registry passes on to them. Independent of what those actors do.
#pragma once

#include "troupe/node.hpp"

namespace troupe::groups {

/// Call it before the node's first registry starts.
void add_cluster_actors(node::internals& node);

}  // namespace troupe::groups
