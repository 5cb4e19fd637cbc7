// forwarder: the router of a node. It takes what a local replica cannot handle, and the requests to
// shards that this node does not serve. It finds the leader and asks its node, through a third node
// if the link is down, and waits a little where there is none. Repeats only what was not applied.
// route_rules.hpp decides each step. Independent of what requests mean.
//
//   accepts  forward_proposal, retry_query, forward_transfer, forward_change   from local members
//            leader_changed   from local members
//            route            from the local backend, and from itself after reading the directory
//            hop_ended        from peer links, unless the expected node has completed the request
//            woken            from the ticker
//   sends    forward_request to peer links; requests back to the local member after a pause
//   blocks   no
//   bound    every request has a deadline, and holds an admission of its group or of the backend,
//            or is relayed and counts against the limit of its connection;
//            an eighth of node_facts.requests_max may be queries that wait on any one node;
//            each change of a leader is remembered for an election timeout
//   gives up a write that a former leader was asked for, with an unknown outcome: at once when its
//            node is silent, else after an election timeout, as it may still answer;
//            a member's request for a shard that this node no longer serves, with no_leader
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "actors/links/peer_links.hpp"
#include "groups/messages.hpp"
#include "groups/requests/route_rules.hpp"
#include "groups/tables/local_groups.hpp"
#include "groups/tables/node_parts.hpp"

namespace troupe::groups {

/// A request on its way to another node. One thread at a time has it.
struct routed_request {
  using source = request_source;

  routed_request() = default;
  routed_request(const routed_request&) = delete;
  routed_request& operator=(const routed_request&) = delete;
  virtual ~routed_request() = default;

  /// Gives the request to this node's replica. False if that is restarting.
  virtual bool serve_here(const group_entry& entry, std::chrono::milliseconds left) = 0;

  source from = source::replica;
  std::string group;
  codec::request request;  ///< an empty `group` stands for the one above
  clock::time_point deadline;
  promise_ptr done;  ///< if dropped, it reports that the request was not applied
  trace_ptr trace;
  group_entry::service needs = group_entry::service::all;
  bool may_wait = false;  ///< a query that the other node may hold for long
  bool is_exact = false;  ///< the caller has given `group` as an exact name

  // Only for the forwarder.
  hop last;
  std::uint32_t hops = 0;  ///< since the last pause
  std::uint32_t pauses = 0;
  bool has_current_directory = false;
};

struct forwarder_options {
  std::shared_ptr<const node_facts> facts;
  std::shared_ptr<local_groups> groups;
  std::shared_ptr<actors::peer_links> links;
  actors::ticker_actor ticker;
  std::shared_ptr<group_placement> placement{};  ///< null on a node without shards
};

forwarder_actor spawn_forwarder(caf::actor_system& system, forwarder_options options);

/// The relay's part: sends `r` to the leader that the error `hint` names, which does not pass it
/// on. Without such a leader, `done` gets that error.
void relay_to_leader(const node_facts& facts, const std::optional<forwarder_actor>& forwarder,
                     const error& hint, codec::request r, clock::time_point deadline,
                     completion done);

}  // namespace troupe::groups
