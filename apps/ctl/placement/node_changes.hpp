// node_changes: repeats the server's steps that drain, add, remove and replace a node or change
// its role, and prints the progress. Each can be interrupted and repeated. Independent of the
// command line.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "apps/ctl/commands.hpp"
#include "apps/ctl/membership.hpp"

namespace troupe::apps {

/// "/admin/v1/nodes/{id}"
std::string node_target(std::uint64_t id);

/// Changes nothing if the drain could not finish. With `waits`, waits however long the moves take,
/// but gives up on an obstacle that outlasts the timeout. Returns the last state of the drain.
raft::expected<nlohmann::json, failure> drain_node(session& s, std::uint64_t id, bool waits);

/// Fails if `address` is an endpoint at which a node serves HTTP.
outcome check_peer_address(const session& s, const std::string& address);

// ---- while every node holds every group ---------------------------------------------------------

/// Waits until every group has followed. An empty `group` means all, and `transition` may be empty.
/// False if there was nothing to do.
raft::expected<bool, failure> change_roles(session& s, const std::string& group,
                                           const member_changes& changes,
                                           const std::string& transition);
/// Waits until the node votes, and returns likewise. The other arguments are as below.
raft::expected<bool, failure> replace_voter(session& s, std::uint64_t id,
                                            const std::string& address,
                                            const std::vector<std::string>& ignored);

// ---- with placement -----------------------------------------------------------------------------

/// With `waits`, until the node has caught up in the groups that are on every node.
outcome add_placed_node(session& s, std::uint64_t id, const std::string& address, bool waits);
/// `ignored` are the unregistered groups that may be lost, here and below.
outcome remove_placed_node(session& s, std::uint64_t id, const std::vector<std::string>& ignored);
/// An empty `address` means the previous one.
outcome replace_placed_node(session& s, std::uint64_t id, const std::string& address,
                            const std::vector<std::string>& ignored);

}  // namespace troupe::apps
