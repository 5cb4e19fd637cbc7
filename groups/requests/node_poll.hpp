// node_poll: finds out which nodes respond right now. Independent of groups.
#pragma once

#include <chrono>
#include <functional>
#include <vector>

#include "raft/types.hpp"

namespace troupe::groups {

class neighbours;

/// Sends one request to every other node. `done` receives those that responded within `timeout`;
/// it is called once, on any thread.
void poll_nodes(const neighbours& peers, std::chrono::milliseconds timeout,
                std::function<void(std::vector<raft::node_id>)> done);

}  // namespace troupe::groups
