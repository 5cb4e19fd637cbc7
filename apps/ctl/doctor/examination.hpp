// examination: fills the reports of cluster/health/ from each node's own routes. It is for what no
// node can survey: nodes that reject or cannot reach each other. Independent of the rules.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "apps/ctl/commands.hpp"
#include "cluster/health/report.hpp"

namespace troupe::apps {

struct contacted_node {  // NOLINT(bugprone-exception-escape): JSON's destructor allocates
  std::string endpoint;
  nlohmann::json body;  ///< of GET /admin/v1/node
  std::string peer_address;
};

/// Asks each endpoint which node it is, and notes in `seen` those that do not say. Fails if none
/// does.
raft::expected<std::vector<contacted_node>, failure> contact_nodes(const session& s,
                                                                   health::survey& seen);
/// Adds their reports and the directory to `seen`. May take seconds.
void examine_nodes(const session& s, const std::vector<contacted_node>& nodes,
                   health::survey& seen);

}  // namespace troupe::apps
