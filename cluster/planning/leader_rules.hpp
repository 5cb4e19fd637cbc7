// leader_rules: which leaders the planner moves while every node holds every group. A node that has
// just started gets the groups that prefer it (leader_preference.hpp), and a node with a lowered
// priority gives up those that it leads only because it won an election. Every other leader stays,
// because an operator may have chosen it. Pure: independent of load and of the directory.
#pragma once

#include <vector>

#include "cluster/placement/planner/plan.hpp"
#include "cluster/placement/planner/reports.hpp"

namespace troupe::groups {

struct leader_plan {
  std::vector<placement::leader_transfer> transfers;
  placement::node_list served;  ///< nodes that wanted their share, and have it
};

/// Whether plan_leaders() may have anything to do. Needs only the nodes' part of the reports.
bool has_leader_wishes(const placement::cluster_reports& reports);

leader_plan plan_leaders(const placement::cluster_reports& reports);
/// Removes and returns the transfers to make at once.
std::vector<placement::leader_transfer> take_batch(std::vector<placement::leader_transfer>& all);

}  // namespace troupe::groups
