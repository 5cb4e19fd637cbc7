// node_poll: finds out which nodes respond right now, and in which groups they could acknowledge an
// entry. Independent of what the caller concludes.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <set>
#include <vector>

#include "raft/types.hpp"

namespace troupe {
class node;
}

namespace troupe::groups {

class neighbours;

struct polled_node {
  raft::node_id id;
  /// None: it has not called serve_polls(), and counts in every group.
  std::optional<std::set<raft::group_id>> groups{};

  [[nodiscard]] bool counts_in(raft::group_id group) const {
    return !groups || groups->contains(group);
  }
};

/// From now on the node responds to polls with the groups that it runs: none while its disk is
/// full, and not those that have stopped on a conflict.
void serve_polls(node& running);

/// Sends one request to every other node. `done` receives those that responded within `timeout`;
/// it is called once, on any thread.
void poll_nodes(const neighbours& peers, std::chrono::milliseconds timeout,
                std::function<void(std::vector<polled_node>)> done);

}  // namespace troupe::groups
