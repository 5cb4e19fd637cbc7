// verdicts: gets the cluster's health, and whether a node can stop, from a node. If no node can see
// all that the endpoints show, applies the same rules to an examination. Prints nothing.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <set>
#include <string>

#include "apps/ctl/commands.hpp"

namespace troupe::apps {

/// In the form of GET /admin/v1/health, including the endpoints' own faults. Fails only if no
/// endpoint responds.
raft::expected<nlohmann::json, failure> health_verdict(session s);

/// In the form of GET /admin/v1/nodes/{id}/can-stop. An `id` of 0 stands for any one node.
raft::expected<nlohmann::json, failure> stop_verdict(session s, std::uint64_t id,
                                                     const std::set<std::string>& ignored);

}  // namespace troupe::apps
