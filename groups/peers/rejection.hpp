// rejection: one node does not accept another, and why. Independent of the rules.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "raft/types.hpp"

namespace troupe::groups {

enum class rejection_reason : std::uint8_t {
  other_cluster,  ///< the cluster ID, or the founding of a group, differs
  lost_data,      ///< the rejected node was a member with another data directory
  clone,          ///< another process runs as the rejected node
  not_member,     ///< the rejected node is in no group that the other node knows
  old_level,      ///< the rejected node does not support the cluster's feature level
  other,          ///< TLS, cluster name, protocol; also a peer's reason that has no error code
  given_up,       ///< a rescue has continued without the rejected node, whose data is stale
};

/// The names appear in JSON: never rename them.
constexpr std::string_view name_of(rejection_reason reason) {
  constexpr std::array<std::string_view, 7> names{
      "other_cluster", "lost_data", "clone", "not_member", "old_level", "other", "given_up"};
  return names.at(static_cast<std::size_t>(reason));
}

struct rejection {
  raft::node_id peer;
  std::string address;      ///< of the peer's process; may be empty
  bool is_by_peer = false;  ///< the peer rejects this node, not the reverse
  rejection_reason reason = rejection_reason::other;
  std::string message;                         ///< a full sentence that names the nodes
  std::chrono::steady_clock::time_point at{};  ///< of the latest occurrence
};

}  // namespace troupe::groups
