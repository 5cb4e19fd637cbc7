// node_reports: asks every node for its disk, its links and the groups that it leads. Independent
// of what is decided from the reports. Never blocks.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "cluster/cluster_parts.hpp"
#include "cluster/placement/planner/reports.hpp"
#include "groups/tables/neighbours.hpp"

namespace troupe::groups {

/// What the planner asks for while every node holds every group; see leader_rules.hpp.
struct leader_question {
  bool is_brief = false;        ///< without the groups, so that an idle cluster costs nothing
  placement::node_list served;  ///< these nodes have their share of the leaders
};

/// Includes this node. Another that is not connected, or does not respond within two seconds, is
/// left out. `done` is called once, on any thread.
void collect_reports(const node_parts& node, const neighbours& others,
                     std::function<void(placement::cluster_reports)> done,
                     const std::optional<leader_question>& question = {});

/// From now on the node responds to collect_reports(). Each report is prepared on a thread of its
/// own; with 32 in progress, a request fails with `overloaded`. It wakes no idle group.
void serve_reports(neighbours& others, const cluster_parts& node, caf::actor_system& system,
                   std::string data_directory);

}  // namespace troupe::groups
