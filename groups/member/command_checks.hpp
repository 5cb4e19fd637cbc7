// command_checks: what a command must pass on its way into a replica's log, besides Raft's own
// rules: the free space on the disk, and the group's gate (request_gate.hpp). Without a gate and
// with enough space, none of these functions has any effect. Independent of what commands mean.
#pragma once

#include <cstdint>
#include <vector>

#include "actors/fsm_caller.hpp"
#include "groups/member/replica_parts.hpp"

namespace troupe::groups {

// A node keeps some disk space in reserve (actors/disk_room.hpp). Only commands that delete data
// may use it, or a full disk could never be emptied. Before the disk gets there, the groups that
// grow most are stopped in the same way (actors/growth_rules.hpp).

/// Whether the command only deletes data, or opens the session for one that may. It calls the
/// processor, so ask only about a command that would otherwise be rejected.
[[nodiscard]] bool frees_space(const replica_parts& replica, const propose_request& r);
/// On a leader: fails and removes the proposals for which it or another voter has no space.
void reject_if_disk_is_full(const replica_parts& replica, std::vector<propose_request>& proposals);
/// Whether a leader may append an expiry. That may also write, so it gets half of the reserve.
[[nodiscard]] bool has_space_to_expire(const replica_parts& replica);
/// Whether `message` brings a follower commands for which it has no space. Otherwise they count
/// towards the group's growth.
[[nodiscard]] bool lacks_space_for(const replica_parts& replica, const raft::message& message);
/// The rest of its growth: what a leader appends, and what any replica puts into its state.
void count_appended(const replica_parts& replica, std::uint64_t bytes, clock::time_point now);
void count_applied(const replica_parts& replica, clock::time_point now);

/// Tells the gate that the replica has loaded.
void start_gate(const replica_parts& replica);
/// Gives the gate its say in how entries are applied.
void connect_gate(const group_spec& spec, actors::fsm_caller_options& caller);
/// On the leader, lets the gate rewrite `commands`, of which `batch` has the requests. Removes from
/// both what the gate rejects, and returns those of the removed requests that may be tried again.
/// Channel commands bypass the gate, but like all others they wait while the group is closed.
[[nodiscard]] std::vector<propose_request> pass_gate(const replica_parts& replica,
                                                     std::vector<propose_request>& batch,
                                                     std::vector<raft::bytes>& commands);
/// For a command that has been appended: its result passes the gate, which may hold it.
void let_gate_hold_reply(const replica_parts& replica, propose_request& r);

}  // namespace troupe::groups
