// directory_placement: answers the engine's questions about placement (groups/group_placement.hpp)
// from this node's view of the directory and its table of apps. Independent of who asks.
#pragma once

#include <memory>

#include "cluster/cluster_parts.hpp"
#include "groups/group_placement.hpp"

namespace troupe::groups {

/// For as long as the result lives, a change of the directory also wakes the replicas that it
/// concerns, so that none has to poll it.
[[nodiscard]] std::shared_ptr<group_placement> make_directory_placement(const cluster_parts& node);

}  // namespace troupe::groups
