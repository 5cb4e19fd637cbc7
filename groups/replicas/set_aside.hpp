// set_aside: how a leader gets past a faulty entry, by setting an actor aside or by skipping it. It
// asks every replica to halt at the entry, and decides from their replies. Independent of actors'
// data.
//
// A replica that has halted cannot complete the entry later, so no write can be acknowledged
// between the replies and the decision. Reports could not guarantee that, because they may be old.
//
//   1. The leader receives set_aside without handlers, or skip, and sends `halt` to every member.
//   2. A member that is in a handler of that entry abandons the handler, and is suspended at the
//      entry. So is a member on which the entry has run out of memory.
//   3. If a healthy member has applied the entry, `rebuild` makes the suspended ones wait for it.
//   4. Otherwise the leader commits the decision, with their handlers. Unless it is forced, every
//      member must have halted, or only the leader if the entry is of its own term and has not run
//      out of memory.
//
// With the index 0, `halt` abandons a stuck query, and reject_queries follows for its actor.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "actors/result.hpp"
#include "codec/control.hpp"

namespace troupe::actors {
class apply_monitor;
class peer_links;
}  // namespace troupe::actors

namespace troupe::groups {

class group_entry;

struct halt_round {
  codec::control wanted;  ///< of kind set_aside or skip, without handlers
  raft::node_id leader;
  raft::term term;           ///< the leader's
  bool is_repeated = false;  ///< an actor has already been set aside at this entry
  /// For every member; nullopt if it did not respond.
  std::map<raft::node_id, std::optional<codec::halt_reply>> replies{};
  /// The entry has run out of memory on the leader. Any member with more may have applied it.
  bool is_held = false;
};

/// A control of the wanted kind with at least one handler, or of kind rebuild or reject_queries.
/// The handler of a skip is empty if no actor's has failed. Error: refused.
raft::expected<codec::control, error> decide_set_aside(const halt_round& round);

/// Asks the members that have no reply in `round` yet, and carries out the decision.
void run_set_aside(halt_round round, std::shared_ptr<group_entry> entry,
                   std::shared_ptr<actors::peer_links> links, completion done);

/// Abandons the handler that the replica runs for this entry, or for a query that is stuck if the
/// index is 0, or ends the retries of an entry that is held for lack of memory. Call it from the
/// group actor, which must then send its FSM caller `resume`.
codec::halt_reply halt_replica(actors::apply_monitor& monitor, const codec::control& at);

/// Carries out a control of kind rebuild or reject_queries. Thread-safe.
void follow_decision(actors::apply_monitor& monitor, const codec::control& decided);

}  // namespace troupe::groups
