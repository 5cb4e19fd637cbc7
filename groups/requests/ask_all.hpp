// ask_all: sends one request to a part (neighbours.hpp) on every node, and collects the replies.
// Independent of the payload. Never blocks.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "groups/tables/neighbours.hpp"

namespace troupe::groups {

/// A node that is down delays the result by the whole timeout, unless it is left out.
enum class asked_nodes : std::uint8_t { all, connected };

using node_replies = std::map<raft::node_id, result>;

/// Sorted. Includes `self`, unless that is none.
std::vector<raft::node_id> nodes_to_ask(const neighbours& peers, raft::node_id self,
                                        asked_nodes which);

/// `done` is called once, on any thread, with a reply or an error for each of nodes_to_ask(). The
/// timeout does not apply to this node's own handler.
void ask_all(const neighbours& peers, raft::node_id self, asked_nodes which,
             const std::string& part, const raft::bytes& payload, std::chrono::milliseconds timeout,
             std::function<void(node_replies)> done);

}  // namespace troupe::groups
