// node_checks: which nodes are down, and whether an operator can drain one. Changes nothing, and is
// independent of the move limits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "cluster/placement/directory/records.hpp"
#include "cluster/placement/directory/rejection.hpp"
#include "cluster/placement/planner/plan.hpp"
#include "cluster/placement/planner/reports.hpp"
#include "raft/expected.hpp"

namespace troupe::placement {

/// The records that the reports contradict, or nullopt unless more than half of the nodes have
/// reported. No report is expected from a node that is draining and unreachable: the operator has
/// given it up.
std::optional<std::vector<set_down>> health_changes(const directory& state,
                                                    const cluster_reports& reports);

struct drain_status {
  std::size_t groups_left = 0;  ///< shards that count on the node, and other groups it may vote in
  std::size_t leaders_left = 0;
  std::vector<wait> obstacles;  ///< empty: the drain can finish

  /// Then the node can be removed.
  [[nodiscard]] bool is_done() const { return groups_left == 0 && leaders_left == 0; }
};

/// The node need not be draining yet.
raft::expected<drain_status, rejection> check_drain(const directory& state,
                                                    const cluster_reports& reports, node_id node,
                                                    std::uint64_t now_ms);

}  // namespace troupe::placement
