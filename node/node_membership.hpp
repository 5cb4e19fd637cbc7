// node_membership: adds, removes and replaces a node while placement is enabled. Independent of
// single groups: their leaders reconcile, and the planner chooses the voters.
//
// Each call does what is possible now, stores no progress and never blocks. `done` is called once,
// on any thread. Repeat the call after change_pending, whose message says what is awaited, and
// after no_leader, read_timed_out or outcome_unknown. Other errors: invalid_argument, refused.
// Removing or replacing a node is refused while that needs a move and placement is paused.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "raft/types.hpp"
#include "troupe/error.hpp"

namespace troupe {
class node;
}

namespace troupe::groups {

/// Succeeds once the node is a member of the directory's group. It need not be running yet.
void add_node(node& via, raft::node_id id, std::string address, std::function<void(error)> done);

/// Call it before the next two. Error refused: a group, app or kind that is not `ignored` has data,
/// but no node runs it. Nothing copies that data, so it would be lost with its nodes.
error check_no_unregistered(node& via, raft::node_id id, const std::set<std::string>& ignored);

/// Drains the node, and succeeds once it has left the cluster, or if it is unknown. The caller
/// checks first whether the drain can finish (placement::check_drain).
void remove_node(node& via, raft::node_id id, std::function<void(error)> done);

/// Removes a node that has lost its data, and adds it again. Succeeds at once if the node is
/// connected with its recorded data directory. An empty `address` means the last known one.
void replace_node(node& via, raft::node_id id, std::string address,
                  std::function<void(error)> done);

}  // namespace troupe::groups
