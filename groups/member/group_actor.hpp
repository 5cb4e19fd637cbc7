// group_actor: one member of one group: owns the core, is its only door in and out, and interprets
// each of its outputs once. Decides nothing about consensus itself.
//
//   states   waiting for its founding -> loading (stores are being read) -> serving
//   accepts  from other nodes   peer_messages, peer_lost, peer_gone
//            from callers       propose_request, query_request, request_batch, transfer_request,
//                               change_request, snapshot_request, status_request, rescue_request,
//                               control_request
//            from the keeper    found_groups; due when its founding has changed
//            from the directory due when its record has changed
//            from its roles     applied, reconfigured, due
//            from the log       log_stable, fetched
//            about snapshots    exported, snapshot_sent, installed, log_compacted
//            from itself        flush: act on everything that came before
//   sends    load_job and append_job to the log writer; fetch_job to the log reader; replicate and
//            fetch to replicators; outbound to peer links; expect_applied, committed,
//            serve_queries, leadership to the FSM caller; arm to the election timer; export_job,
//            install_job, compact_job to the snapshotter; group_settled to the registry;
//            leader_changed, and what it cannot take now, to the forwarder; report_converged to the
//            directory
//   blocks   no
//   bound    callers: node_facts.requests_max (admission, before the mailbox); peers: their
//            in-flight windows; proposals: the core's uncommitted_bytes_max, beyond it "overloaded"
//   fails    when one of its roles ends it ends too, and the registry starts the whole member again
//            from disk; callers that waited hear "outcome unknown"
#pragma once

#include "groups/messages.hpp"
#include "groups/tables/services.hpp"

namespace troupe::groups {

group_actor spawn_group(caf::actor_system& system, services node, group_spec spec);

}  // namespace troupe::groups
