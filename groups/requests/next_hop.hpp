// next_hop: where the forwarder sends a request, and what it does after an error. Pure functions,
// independent of actors, clocks and of what requests mean.
//
// A replica that is cut off from its leader soon forgets it. A placed group's requests then go to
// the other holders. For a fixed group, the forwarder uses a relay once the replica has had no
// leader for an election timeout while a link is down. A relay does not repeat a write, so a
// request takes at most two hops.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "raft/types.hpp"
#include "troupe/error.hpp"

namespace troupe::groups {

/// How long after its deadline a link still awaits the reply to a query with `after`. Only the node
/// that holds the query can say that its time has passed without a change.
inline constexpr std::chrono::milliseconds wait_reply_margin{1'000};

struct hop {
  raft::node_id to;       ///< none: no node can be asked now
  bool is_relay = false;  ///< that node may pass the request on to the leader, once
};

/// What a node knows about the way to a group's leader.
struct known_way {
  raft::node_id leader{};   ///< as far as is known; may be none
  bool is_cut_off = false;  ///< the leader, known or not, cannot be reached from this node
  // The rest matters only if the way is not direct.
  std::vector<raft::node_id> connected{};  ///< the other nodes
  std::vector<raft::node_id> holders{};    ///< of the group, according to the directory
  std::size_t turn = 0;

  [[nodiscard]] bool is_direct() const { return !leader.is_none() && !is_cut_off; }
};

/// The connected holders take turns. All nodes do if there is none, because they may know more.
inline hop next_hop(known_way way) {
  if (way.is_direct()) return {way.leader};
  std::erase(way.connected, way.leader);
  std::erase_if(way.holders,
                [&](raft::node_id node) { return std::ranges::count(way.connected, node) == 0; });
  const auto& nodes = way.holders.empty() ? way.connected : way.holders;
  if (nodes.empty()) return {};
  return {nodes[way.turn % nodes.size()], way.is_cut_off};
}

/// Whether a request that another node has failed was not applied, and is worth another attempt.
/// Nothing else is ever sent twice. `is_guess`: no local replica has named that node as the leader,
/// so it may be starting and not know the group yet.
constexpr bool may_repeat(error_code code, bool is_guess) {
  return (is_retriable(code) && !is_full(code)) || (is_guess && code == error_code::unknown_group);
}

}  // namespace troupe::groups
