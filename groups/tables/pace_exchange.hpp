// pace_exchange: how nodes tell each other the limit of their tenant_pace (pace_exchange.cpp). A
// follower cannot slow a group down, and its leader may not hold the quiet tenant's group.
// Independent of how the limit is found.
#pragma once

#include <functional>
#include <memory>

#include "groups/tables/neighbours.hpp"
#include "groups/tables/tenant_pace.hpp"

namespace troupe::groups {

/// Makes the node's pace, which announces its limit to the other nodes and hears theirs.
std::shared_ptr<tenant_pace> share_pace(neighbours& nodes, const node_parts& node,
                                        tenant_pace::load_meter load,
                                        std::function<clock::time_point()> now);

}  // namespace troupe::groups
