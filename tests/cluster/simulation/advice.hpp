// advice: an operator who does what the health verdict says. Independent of what went wrong.
#pragma once

#include "cluster/health/verdict.hpp"
#include "tests/cluster/simulation/cluster.hpp"

namespace troupe::simulated {

/// What GET /admin/v1/health collects on a random running member.
health::survey survey(cluster& c, bool needs_current = false);

/// As `troupectl member remove`, which first asks whether the node can be drained.
void remove_member(cluster& c, node_id id);

/// As `troupectl node can-stop --wait`.
bool can_stop(cluster& c, node_id id, duration wait, const names& ignored = {});

/// Stops the node if can_stop(). Every group that was available must remain so, unless it belongs
/// to an app or processor in `ignored`.
bool stop_if_approved(cluster& c, node_id id, duration wait, const names& ignored = {});

/// Follows the remedies until there is no finding. Then nothing may be wrong, and every member must
/// serve every group.
void recover(cluster& c);

}  // namespace troupe::simulated
