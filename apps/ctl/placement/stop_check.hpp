// stop_check: whether every group keeps its quorum without a node. Works in clusters without a
// directory too, which are those that are being upgraded. Prints nothing.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>

#include "apps/ctl/commands.hpp"

namespace troupe::apps {

/// In the form of GET /admin/v1/nodes/{id}/can-stop.
raft::expected<nlohmann::json, failure> check_node_stop(session& s, std::uint64_t id);

}  // namespace troupe::apps
