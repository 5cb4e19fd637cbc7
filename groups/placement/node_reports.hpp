// node_reports: asks every node for its disk, its links and the groups that it leads. Independent
// of what is decided from the reports. Never blocks.
#pragma once

#include <functional>

#include "groups/requests/neighbours.hpp"
#include "groups/tables/node_parts.hpp"
#include "placement/planner/reports.hpp"

namespace troupe::groups {

/// Includes this node. A node that does not respond within two seconds is left out.
void collect_reports(const node_parts& node, const neighbours& others,
                     std::function<void(placement::cluster_reports)> done);

}  // namespace troupe::groups
