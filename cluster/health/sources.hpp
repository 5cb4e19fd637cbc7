// sources: makes the parts of a survey from a node's status and from the directory. Pure, and
// independent of how those are obtained.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/health/report.hpp"
#include "cluster/placement/directory/records.hpp"
#include "cluster/placement/planner/reports.hpp"
#include "groups/cluster_view.hpp"
#include "groups/peers/rejection.hpp"

namespace troupe::health {

/// Whether the replica has no leader, but for no longer than an election takes.
bool is_electing(const group_status& group);

/// Leaves the release, the settings, the apps and most of `machine` to the caller. `connected` are
/// the peers to which the node's link is up.
node_report report_of(const node_status& status, std::vector<std::string> not_ready,
                      const node_set& connected, const std::vector<groups::rejection>& rejections);

/// From the replica of the directory on node `source`. None if that has applied nothing yet.
std::optional<placement_summary> summary_of(node_id source, const placement::directory& state,
                                            const placement::cluster_reports& reports,
                                            std::uint64_t now_ms);

}  // namespace troupe::health
