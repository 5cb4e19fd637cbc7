// route_rules: what the forwarder does next with a request. Pure: independent of actors, links and
// clocks. A request to a replica that serves it never gets here.
//
//   source      when it is due: new, or after a pause       after another node has failed it
//   replica     goes back to the replica, or fails if that  follows the hint, or goes through a
//               no longer serves it                         relay; otherwise waits
//   program     goes to the replica if that serves it, and  the same
//               otherwise to the leader or another holder
//   redirected  fails with the address of such a node       is never sent
//   relayed     goes to the leader that the replica named   is not repeated
//
// A request that the replica has just declined goes to the leader that it names, or waits.
#pragma once

#include <cstdint>

#include "groups/requests/next_hop.hpp"

namespace troupe::groups {

enum class request_source : std::uint8_t {
  replica,    ///< which names the leader, and gets the request back after each pause
  program,    ///< for a shard that this node does not serve, or a replica that restarts
  relayed,    ///< by this node for another: it goes to the leader, once
  redirected  ///< of a client or another node: it fails with the address of a holder
};

enum class request_stage : std::uint8_t {
  declined,  ///< by the local replica, just now
  due,       ///< it is new, or its pause is over
  failed,    ///< on another node, without having been applied
};

struct request_facts {
  request_source from = request_source::replica;
  request_stage stage = request_stage::due;
  hop last{};
  std::uint32_t hops = 0;  ///< since the last pause
  error_code failure = error_code::ok;
};

enum class route_action : std::uint8_t {
  serve_here,
  send,        ///< by next_hop(); a redirected request fails with that node's address instead
  check_name,  ///< and then send, unless the directory has no such group
  wait,
  fail,
};

struct route_step {
  route_action action = route_action::wait;
  raft::node_id leader{};  ///< these two as in known_way
  bool is_cut_off = false;
  friend bool operator==(const route_step&, const route_step&) = default;
};

/// Between two pauses, because stale hints may lead in a circle.
inline constexpr std::uint32_t hops_max = 4;

/// `known` is from the replica that has declined the request, from the node that has failed it, or
/// from earlier requests.
inline route_step next_route_step(const request_facts& request, bool is_served_here,
                                  const known_way& known) {
  const route_step to_leader{route_action::send, known.leader, known.is_cut_off};
  const bool knows_leader = !known.leader.is_none();
  switch (request.stage) {
    case request_stage::declined:
      return knows_leader || known.is_cut_off ? to_leader : route_step{};
    case request_stage::failed:
      if (request.hops >= hops_max || request.last.is_relay) return {};
      if (request.failure == error_code::unreachable) {
        return {route_action::send, request.last.to, true};
      }
      return knows_leader ? to_leader : route_step{};
    case request_stage::due:
      break;
  }
  if (request.from == request_source::relayed) return {route_action::send, request.last.to};
  if (is_served_here && request.from != request_source::redirected) {
    return {route_action::serve_here};
  }
  // It may be another node's, and must not go on. The backend routes those of this program again.
  if (request.from == request_source::replica) return {route_action::fail};
  return knows_leader ? to_leader : route_step{route_action::check_name, {}, known.is_cut_off};
}

}  // namespace troupe::groups
