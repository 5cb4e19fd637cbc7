// roster_keeper: writes the roster to disk when it changes, so that a node that was removed or
// wiped is known as such after a restart; the lineage that this node is known by; the rescues
// that it has made or been given up by; and which logs of a copied data directory are still
// doubted.
//
//   accepts  nodes_changed
//   blocks   yes: detached
//   bound    changes that come while it writes are written together, once
//   fails    a failed write is logged: what was not remembered is learnt again
#pragma once

#include <memory>
#include <string>

#include "groups/messages.hpp"
#include "groups/peers/peer_table.hpp"

namespace troupe::groups {

struct roster_files {
  std::string roster;
  std::string lineage;
};

roster_keeper_actor spawn_roster_keeper(caf::actor_system& system, roster_files files,
                                        std::shared_ptr<const peer_table> nodes);

/// What the keeper wrote; empty when there is nothing yet. Fails with the reason.
raft::expected<codec::known_nodes, std::string> read_roster(const std::string& path);
raft::expected<rescue_records, std::string> read_rescues(const std::string& data,
                                                         const codec::node_storage& self);

}  // namespace troupe::groups
