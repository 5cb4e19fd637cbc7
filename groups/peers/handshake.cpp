#include "groups/peers/handshake.hpp"

#include <algorithm>
#include <utility>

namespace troupe::groups {

codec::lineage cluster_identity::id() const {
  if (lineages.empty()) return {};
  return {lineages.begin()->first, lineages.begin()->second};
}

bool cluster_identity::contradicts(const codec::lineage& other) const {
  const auto own = lineages.find(other.group);
  return !other.is_none() && own != lineages.end() && own->second != other.number;
}

std::optional<rejection_reason> check_membership(raft::node_id node, std::uint64_t storage,
                                                 const codec::known_nodes& known) {
  const auto found = known.find(node);
  if (found == known.end() || found->second.removed) return rejection_reason::not_member;
  const auto first = found->second.birth;
  if (first != 0 && first != storage) return rejection_reason::lost_data;
  return std::nullopt;
}

std::optional<rejection> check_handshake(raft::node_id self, const introduction& peer,
                                         const cluster_identity& cluster,
                                         const codec::known_nodes& known) {
  const auto id = to_string(peer.node);
  const auto because = [&](rejection_reason reason, std::string message) {
    return rejection{peer.node, peer.address, false, reason, std::move(message)};
  };
  if (cluster.contradicts(peer.lineage)) {
    return because(rejection_reason::other_cluster,
                   "nodes " + to_string(std::min(self, peer.node)) + " and " +
                       to_string(std::max(self, peer.node)) +
                       " belong to different clusters of the same name; keep both data "
                       "directories and run troupectl doctor");
  }
  const auto reason = check_membership(peer.node, peer.storage, known);
  if (reason == rejection_reason::not_member) {
    return because(*reason, "node " + id + " is not a member");
  }
  if (reason) {
    return because(*reason, "node " + id +
                                " was a member with different data; start it with its own data "
                                "directory or, if that is lost, run troupectl member replace " +
                                id);
  }
  // Not in the words of the next message, or a node that `level-max` holds back would adopt the
  // level, and could no longer be rolled back.
  if (peer.level < codec::oldest_live_level) {
    const auto needed = std::to_string(static_cast<std::uint32_t>(codec::oldest_live_level));
    return because(rejection_reason::old_level,
                   "node " + id + " runs an older version: it supports only feature level " +
                       std::to_string(static_cast<std::uint32_t>(peer.level)) + ", but node " +
                       to_string(self) + " needs " + needed + "; install the version of node " +
                       to_string(self) + " on it. To upgrade a cluster that is below level " +
                       needed + ", stop all its nodes first");
  }
  // Last, because the peer may adopt the level that this message names.
  if (peer.level < cluster.level) {
    return because(rejection_reason::old_level,
                   "node " + id + " runs an older version: the cluster uses feature level " +
                       std::to_string(static_cast<std::uint32_t>(cluster.level)) +
                       ", but the node supports only " +
                       std::to_string(static_cast<std::uint32_t>(peer.level)) +
                       "; start it with the version that the other nodes run");
  }
  return std::nullopt;
}

error_code code_of(rejection_reason reason) {
  if (reason == rejection_reason::not_member || reason == rejection_reason::given_up) {
    return error_code::unknown_peer;
  }
  if (reason == rejection_reason::lost_data) return error_code::wiped_node;
  return error_code::invalid_argument;
}

rejection_reason reason_of(error_code code) {
  if (code == error_code::unknown_peer) return rejection_reason::not_member;
  if (code == error_code::wiped_node) return rejection_reason::lost_data;
  return rejection_reason::other;
}

}  // namespace troupe::groups
