// change_check: checks a membership change against several groups before any of them is changed.
// It uses this node's view; each group's leader checks again when it makes the change. Changes
// nothing.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "groups/cluster_view.hpp"
#include "http/cluster/cluster_services.hpp"
#include "http/routes.hpp"

namespace troupe::http {

struct group_change {
  std::string group;
  raft::configuration peers;  ///< before the change
  codec::membership_request wanted;
};

/// The error of the first group that fails, if any: invalid_argument (no voter would be left),
/// not_caught_up (only learners to be promoted are missing for a majority) or refused.
error check_changes(const std::vector<group_change>& changes,
                    const std::vector<groups::polled_node>& responding);

/// The same with `self` and the nodes that respond to `poll`; passes if none does. `done` is called
/// once, on any thread.
void poll_and_check(const node_poller& poll, raft::node_id self, std::vector<group_change> changes,
                    std::function<void(const error&)> done);

/// POST /admin/v1/members/check
void add_change_check_route(router& routes, const view_ptr& view, const node_poller& poll);

}  // namespace troupe::http
