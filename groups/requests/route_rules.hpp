// route_rules: what happens next to a request, at every stage of its way through a node. The
// backend asks when it arrives, and the forwarder from then on. Pure: independent of actors, links
// and clocks.
//
//   stage     of this program                            of a client, a peer or a relay
//   arrived   is offered to a replica that serves it; any other goes to the forwarder
//   unserved  as when it is due                          is redirected to a holder
//   declined  goes to the leader that the replica names, is redirected to that leader, or fails
//             or waits
//     a query waits                                      waits, unless the replica is restarting
//   due       is offered to a replica that serves it;    is offered to such a replica, or fails
//             otherwise goes to the leader or a holder
//   failed    follows the hint, or goes through a        fails
//             relay; otherwise waits
//
// To redirect a request, the forwarder fails it with the other node's address. A relay sends it to
// that node instead. So only the node where a request began repeats it, and none can circle.
//
// A fixed group is served whenever the node has it, so its queries never leave the node. Callers
// use them to bring the local replica up to date.
//
// A starting node accepts clients and peers before its program has added its groups. Until
// finish_adding(), they get no_leader for a group that the directory lists, and for one of a kind
// that the node does not know yet. A watch therefore tries again, where unknown_group would end it.
#pragma once

#include <chrono>
#include <cstdint>

#include "groups/requests/next_hop.hpp"

namespace troupe::groups {

enum class request_source : std::uint8_t {
  program,
  client,  ///< a native client, which follows hints
  peer,    ///< another node, which follows hints
  relay,   ///< another node that cannot reach the leader
};

enum class request_type : std::uint8_t {
  command,
  query,  ///< a linearizable one, or a barrier
  local_query,
  administration,  ///< a transfer, or a change of members
  control,
};

enum class request_stage : std::uint8_t {
  arrived,
  unserved,  ///< the backend has not offered it to a replica, or that has stopped serving it
  declined,  ///< the local replica has not taken it, or has dropped it
  due,       ///< its pause is over
  failed,    ///< on another node, without having been applied
};

/// What this node's replica can do, in rising order. That of a fixed group is always `serving`.
enum class replica_service : std::uint8_t {
  absent,
  present,      ///< it is loading, does not vote, or has been removed
  local_reads,  ///< it votes, but has no leader or is far behind
  serving,
};

struct local_replica {
  replica_service service = replica_service::absent;
  bool is_running = false;  ///< it has an actor
  bool is_of_kind = false;
};

struct request_facts {
  request_source from = request_source::program;
  request_type type = request_type::command;
  request_stage stage = request_stage::arrived;
  hop last{};
  std::uint32_t hops = 0;  ///< since the last pause
  error_code failure = error_code::ok;
};

enum class route_action : std::uint8_t {
  offer,       ///< to the local replica
  route,       ///< hand it to the forwarder
  send,        ///< to the node of next_hop()
  redirect,    ///< fail with that node's address
  check_name,  ///< and then pass it on, unless the directory has no such group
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

constexpr bool is_query(request_type type) {
  return type == request_type::query || type == request_type::local_query;
}

/// Whether the request is for the local replica.
constexpr bool is_served(const request_facts& request, const local_replica& here) {
  using enum replica_service;
  const bool is_own = request.from == request_source::program;
  if (request.type == request_type::control) return here.service >= present;
  if (request.type == request_type::administration) {
    return here.service >= (is_own ? local_reads : present);
  }
  if (request.type == request_type::local_query) return here.service >= local_reads;
  // A replica without a leader may be left from an earlier group of that name, and must not give a
  // client that group's ID for its next attempt.
  const bool may_be_stale = here.is_of_kind && request.from == request_source::client &&
                            request.type == request_type::command;
  // The sender has chosen this node, so the replica gets the chance to name a leader or find one.
  const bool is_chosen = !is_own && request.stage == request_stage::arrived && !may_be_stale;
  return here.service >= (is_chosen ? local_reads : serving);
}

/// Whether a request that the replica has failed goes to the forwarder as `unserved`.
constexpr bool outlives_replica(const request_facts& request, const local_replica& here) {
  return request.from == request_source::program && request.failure == error_code::no_leader &&
         !is_served(request, here);
}

/// The step that takes a request to another node.
inline route_step pass_on(request_source from, const known_way& known) {
  const bool sends = from == request_source::program || from == request_source::relay;
  return {sends ? route_action::send : route_action::redirect, known.leader, known.is_cut_off};
}

/// `known` is from the replica that has declined the request, from the node that has failed it, or
/// from earlier requests.
inline route_step next_route_step(const request_facts& request, const local_replica& here,
                                  const known_way& known = {}) {
  const bool is_own = request.from == request_source::program;
  const bool knows_leader = !known.leader.is_none();
  const route_step stay{is_own ? route_action::wait : route_action::fail};
  switch (request.stage) {
    case request_stage::arrived:
      return {is_served(request, here) ? route_action::offer : route_action::route};
    case request_stage::declined:
      if (is_query(request.type)) return here.is_running ? route_step{route_action::wait} : stay;
      return knows_leader || (is_own && known.is_cut_off) ? pass_on(request.from, known) : stay;
    case request_stage::failed:
      if (!is_own || request.hops >= hops_max || request.last.is_relay) return stay;
      if (request.failure == error_code::unreachable) {
        return {route_action::send, request.last.to, true};
      }
      return knows_leader ? pass_on(request.from, known) : stay;
    case request_stage::unserved:
      // Never offered from here, because a client's request has not been screened.
      if (!is_own) return {route_action::check_name};
      break;
    case request_stage::due:
      break;
  }
  if (is_served(request, here)) return here.is_running ? route_step{route_action::offer} : stay;
  if (!is_own) return stay;
  return knows_leader ? pass_on(request.from, known)
                      : route_step{route_action::check_name, {}, known.is_cut_off};
}

/// How long a wait goes on while no replica with a leader holds it. Its caller should ask another
/// node then, which may see the changes that this one misses.
class leader_search {
 public:
  using time_point = std::chrono::steady_clock::time_point;

  /// Call it before each pause. True once the pauses have lasted for four election timeouts.
  [[nodiscard]] bool is_over(const request_facts& request, time_point now,
                             std::chrono::milliseconds election_timeout) {
    // A replica that is cut off takes up to two timeouts to notice. Another node that has found no
    // leader may have searched for longer.
    const bool has_searched =
        request.stage == request_stage::failed && request.failure == error_code::no_leader;
    const bool was_held = now - last_pause_ > 2 * election_timeout && !has_searched;
    if (!has_begun_ || was_held) begin_ = now;
    has_begun_ = true;
    last_pause_ = now;
    return now - begin_ >= 4 * election_timeout;
  }

 private:
  time_point begin_;
  time_point last_pause_;
  bool has_begun_ = false;
};

}  // namespace troupe::groups
