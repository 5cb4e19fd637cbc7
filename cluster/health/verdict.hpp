// verdict: the health of a cluster, and whether a node can stop. Pure functions of a survey, for
// the server, troupectl and simulations alike. They take time proportional to the reports.
//
// node/health_surveyor.hpp collects the reports. For nodes that cannot report, troupectl fills the
// same structs from their HTTP routes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/health/finding.hpp"
#include "cluster/health/report.hpp"

namespace troupe::health {

enum class node_state : std::uint8_t {
  up,    ///< it has reported, or a node that has is connected to it
  down,  ///< no node reaches it, including a leader, which has a majority on its side
  unknown,
};
std::string_view name_of(node_state state);

struct node_verdict {
  node_state state = node_state::unknown;
  bool has_reported = false;
  std::string address{};
  std::string version{};  ///< empty unless it has reported
  std::string commit{};
};

struct verdict {
  std::vector<finding> findings;
  std::map<node_id, node_verdict> nodes;

  /// "healthy", or the name of the highest severity.
  [[nodiscard]] std::string_view status() const;
};

verdict diagnose(const survey& seen);

struct stop_obstacle {
  std::string group;
  node_id node;
  std::string_view reason;  ///< no_leader, no_quorum, workflow_version or unknown
  std::string message;      ///< does not name the group
};

struct stop_verdict {
  std::size_t cluster_size = 0;
  std::vector<stop_obstacle> obstacles;  ///< empty: the node can stop
};

/// Whether every group keeps a quorum of working replicas without `node`. If `node` is none:
/// without any one node. Leaves out the groups and apps in `ignored`, which the operator is
/// removing. Returns nothing if the cluster has no such node.
std::optional<stop_verdict> check_stop(const survey& seen, node_id node,
                                       const std::set<std::string>& ignored = {});

}  // namespace troupe::health
