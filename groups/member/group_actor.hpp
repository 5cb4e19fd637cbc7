// group_actor: the actor of one replica. It loads the replica from disk, and then passes each
// message to the part of the replica (member.hpp) that handles it. It decides nothing about
// consensus itself.
//
//   states   waiting -> loading -> serving -> installing a snapshot. It waits until it has its
//            initial members and gets `due`, a request or a message of another node
//   accepts  from callers        request_batch, query_request, transfer_request, change_request,
//                                snapshot_request, status_request, rescue_request, control_request,
//                                apply_now
//            from other nodes    peer_messages, peer_lost
//            from the log        log_stable, fetched
//            from the FSM caller applied, reconfigured, level_agreed
//            about snapshots     exported, snapshot_sent, installed, log_compacted
//            from the cluster    found_groups
//            due                 from the election timer, and from whatever has changed a table
//                                that the replica reads
//            flush               from itself: act on all the messages that came before
//   sends    load_job and append_job to the log writer; fetch_job to the log reader; replicate and
//            fetch to replicators; outbound to peer links; expect_applied, committed, serve_queries
//            and leadership to the FSM caller; arm to the election timer; export_job, install_job
//            and compact_job to the snapshotter; leader_changed to the forwarder. It declines the
//            promise of a request that it cannot take now
//   blocks   no
//   limit    callers: node_facts::requests_max, checked before the mailbox; peers: their windows of
//            appends in flight; proposals: the core's uncommitted_bytes_max. A request beyond a
//            limit fails with overloaded
//   exits    with any of its child actors, and after installing a snapshot. The registry then
//            restarts the replica from disk. Writes that were in the log fail with outcome_unknown
#pragma once

#include "groups/messages.hpp"
#include "groups/tables/local_groups.hpp"
#include "groups/tables/services.hpp"

namespace troupe::groups {

group_actor spawn_group(caf::actor_system& system, services node, group_spec spec);

/// For code that waits for a replica's state without a query: a follower that applies late
/// applies what it has collected.
void apply_collected(const group_entry& entry);

}  // namespace troupe::groups
