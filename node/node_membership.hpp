// node_membership: every change of the cluster's members. It is made in the directory, and the
// groups' leaders reconcile. With placement, only whole nodes come and go, and the planner chooses
// the voters. Otherwise the operator gives each node its role (cluster/planning/member_rules.hpp).
//
// Each call does what is possible now, stores no progress and never blocks. `done` is called once,
// on any thread. Repeat the call after change_pending, whose message says what is awaited, and
// after no_leader, read_timed_out or outcome_unknown. Other errors: invalid_argument, refused.
// Removing or replacing a node is refused while that needs a move and placement is paused.
//
// Only the directory's configuration adds a node to the peer table or keeps it there, because a
// placed group's may be long out of date. Until the directory has taken over, that of any group
// does.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "cluster/planning/member_rules.hpp"
#include "raft/types.hpp"
#include "troupe/error.hpp"
#include "troupe/node.hpp"

namespace troupe::groups {

/// How far one call has taken a change.
enum class change_progress : std::uint8_t {
  none,
  begun,     ///< something may have changed
  assigned,  ///< the directory has the roles, so the groups follow without the caller
};
using member_handler = std::function<void(error, change_progress)>;

/// Succeeds once every group has followed. Further errors: unknown_group, unknown_peer,
/// not_caught_up. With placement, it is refused unless it only updates a group's addresses.
void change_members(node& via, member_request asked, member_handler done);

/// For a rescue without placement, once the directory has a quorum. Succeeds when the nodes have
/// left the directory's group, so that no peer admits them. Repeat it after any error.
void give_up_nodes(node& via, const std::vector<raft::node_id>& lost,
                   std::function<void(error)> done);

/// A part of adding a node. It gets a record, or else the directory's leader would remove it as
/// unwanted, and then becomes a learner of the directory, which brings its address to the others.
void introduce_node(const node::internals& via, raft::node_id id, const std::string& address,
                    std::function<void(error)> done);

/// Succeeds once the node is a member of the directory's group. It need not be running yet. Without
/// placement, it becomes a voter of every group when it has caught up.
void add_node(node& via, raft::node_id id, std::string address, std::function<void(error)> done);

/// Call it before the next two. Error refused: a group, app or kind that is not `ignored` has data,
/// but no node runs it. Nothing copies that data, so it would be lost with its nodes.
error check_no_unregistered(node& via, raft::node_id id, const std::set<std::string>& ignored);

/// Succeeds once the node has left the cluster, or if it is unknown. With placement it drains the
/// node, so the caller checks first whether that can finish (placement::check_drain).
void remove_node(node& via, raft::node_id id, std::function<void(error)> done);

/// Removes a node that has lost its data, and adds it again. Succeeds at once if the node is
/// connected with its recorded data directory. An empty `address` means the last known one.
void replace_node(node& via, raft::node_id id, std::string address,
                  std::function<void(error)> done);

}  // namespace troupe::groups
