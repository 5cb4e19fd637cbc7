// member_rules: the next step of an operator's change of members while every node holds every
// group, and the promotions that the planner makes later. Pure, and without stored progress: the
// caller takes the step and asks again. Independent of addresses and of who asks.
//
// A change is refused if any group would have no responding majority, or no node that runs it. A
// node without any role stays a learner of the directory, so that the groups can still reach it,
// until every group that runs has dropped it. No replica is deleted, because the node may be added
// again with its data.
//
// If a role that is pinned in every fixed group becomes the cluster's and takes a vote, the cluster
// also gets the voters of all fixed groups. So it does not shrink when those get different new
// ones.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cluster/placement/directory/commands.hpp"
#include "cluster/placement/planner/reports.hpp"
#include "codec/membership.hpp"
#include "troupe/error.hpp"

namespace troupe::groups {

struct member_request {
  std::string group;  ///< empty: all groups
  codec::membership_request wanted;
  /// Removing a node that a fixed group does not have is an error, unless this is resumed.
  bool is_strict = false;
  bool is_resumed = false;  ///< an earlier step may have begun it
};

/// The actions are taken in the order of the fields.
struct member_step {
  /// What to report after the actions. Code ok: every group has followed.
  error outcome{};
  bool needs_reports = false;  ///< ask again with them
  /// Each of these nodes gets a record, and becomes a learner of the directory with its address.
  std::vector<codec::wanted_change> introduced{};
  std::optional<placement::command> command{};
  std::vector<std::string> joint{};  ///< groups that must leave their joint configuration
};

/// `state` must be current, and `reports`, which may be null, must be newer. Before the directory
/// has taken over, the step is to do that.
member_step next_member_step(const placement::directory& state,
                             const placement::cluster_reports* reports,
                             const member_request& asked);

/// Whether a node that `is_up` is joining, so that due_promotions() needs reports.
bool awaits_promotion(const placement::directory& state,
                      const std::function<bool(raft::node_id)>& is_up);
/// For the joining nodes that have caught up.
std::vector<placement::assign_roles> due_promotions(const placement::directory& state,
                                                    const placement::cluster_reports& reports);

}  // namespace troupe::groups
