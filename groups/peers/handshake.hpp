// handshake: whether a node that introduces itself belongs to this cluster. One pure check for both
// ends of a connection; independent of links, locks and clocks.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "codec/group_level.hpp"
#include "codec/lineage.hpp"
#include "codec/membership.hpp"
#include "groups/peers/rejection.hpp"
#include "raft/types.hpp"
#include "troupe/error.hpp"

namespace troupe::groups {

/// What a hello, or the response to one, says about its sender.
struct introduction {
  raft::node_id node;
  std::uint64_t storage = 0;
  codec::group_level level = codec::oldest_live_level;
  codec::lineage lineage{};
  std::string address{};  ///< empty in a response
  std::uint64_t incarnation = 0;
};

/// What this node's groups have agreed on.
struct cluster_identity {
  codec::group_level level = codec::oldest_live_level;  ///< or the highest of any group
  std::map<raft::group_id, std::uint64_t> lineages;

  /// The cluster ID: the lineage of the group with the smallest id.
  [[nodiscard]] codec::lineage id() const;
  /// False if the group is unknown here.
  [[nodiscard]] bool contradicts(const codec::lineage& other) const;
};

/// By the peer table alone: the node is a member, with the data directory that it first had.
std::optional<rejection_reason> check_membership(raft::node_id node, std::uint64_t storage,
                                                 const codec::known_nodes& known);

/// None if the peer is accepted. Both nodes show the message, and neither can know which has the
/// data to keep, so it never advises discarding any.
std::optional<rejection> check_handshake(raft::node_id self, const introduction& peer,
                                         const cluster_identity& cluster,
                                         const codec::known_nodes& known);

/// How a rejection travels in the response to a hello.
error_code code_of(rejection_reason reason);
rejection_reason reason_of(error_code code);

}  // namespace troupe::groups
