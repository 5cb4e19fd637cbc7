"""The planted defects: mistakes that others made or that are near, each as changes to the source.

A change is (file, original, replacement); PLANTED in the replacement asks whether it is on.
"""

import collections

Defect = collections.namedtuple("Defect", "name says changes")

# The first seven need several rare events to coincide, so 2,000 seeds may or may not find them. The
# next six cost only an election, a delay or a write, and the last needs a directory, which this
# simulation lacks. A case in tests/raft finds each.
RARE = {"round_waits_for_removed", "stale_candidate_not_told", "copy_waits_for_nobody",
        "copy_cleared_early", "any_answer_confirms_reads", "hopeless_candidate_postpones",
        "notice_commits_any_entry", "woken_follower_is_silent", "appends_renew_leases",
        "unanswered_appends_count", "heartbeat_after_append_is_late",
        "bundle_counts_once", "held_start_replaced", "empty_replica_asks_nobody"}

DEFECTS = [
    Defect("vote_not_persisted", "a restart forgets for whom the member voted", [
        ("raft/effects.cpp", "    w.hard = hard_;\n",
         "    w.hard = hard_;\n    if (PLANTED) w.hard->vote = {};\n")]),
    Defect("reply_before_durable", "promises leave before what they rest on is synced", [
        ("raft/effects.cpp", "auto& where = is_all_durable() ?",
         "auto& where = PLANTED || is_all_durable() ?")]),
    Defect("commit_not_awaited", "a follower does not await the write of what is committed", [
        ("raft/effects.cpp", "return log_.commit() > log_.stable();",
         "return !PLANTED && log_.commit() > log_.stable();")]),
    Defect("own_log_not_awaited", "a leader does not await the write that completes a majority", [
        ("raft/effects.cpp", "if (once_stable > log_.commit()) {",
         "if (!PLANTED && once_stable > log_.commit()) {")]),
    Defect("notice_commits_any_entry", "a commit notice commits an entry of another leader", [
        ("raft/following.cpp", "follow(m) && log_.holds(r.commit, m.term)",
         "follow(m) && (PLANTED ? r.commit <= log_.last() : log_.holds(r.commit, m.term))")]),
    Defect("appends_renew_leases", "appends replace the heartbeats that renew a lease", [
        ("raft/replication.cpp", "if (trusts_leases() || reads_.has_pending() ||",
         "if ((!PLANTED && trusts_leases()) || reads_.has_pending() ||")]),
    Defect("unanswered_appends_count", "appends replace heartbeats although they get no response", [
        ("raft/replication.cpp", "now_ - p.heard_at < options_.heartbeat_ticks;",
         "(PLANTED || now_ - p.heard_at < options_.heartbeat_ticks);")]),
    Defect("heartbeat_after_append_is_late", "the interval counts from the replaced heartbeat", [
        ("raft/replication.cpp", "  return longest;",
         "  return PLANTED && longest ? 0 : longest;")]),
    Defect("commits_older_terms", "entries of older terms commit by counting (figure 8)", [
        ("raft/replication.cpp", "|| !log_.holds(index, hard_.term))",
         "|| (!PLANTED && !log_.holds(index, hard_.term)))")]),
    Defect("truncates_on_match", "entries that agree are truncated and appended again", [
        ("raft/following.cpp", "return !log_.holds(e->last(), e->term);",
         "return PLANTED || !log_.holds(e->last(), e->term);")]),
    Defect("bundle_matched_by_its_start", "a follower that has a bundle's start drops its rest", [
        ("raft/following.cpp", "  if (fresh == r.entries.end()) {",
         "  if (fresh == r.entries.end() ||\n"
         "      (PLANTED && log_.holds((*fresh)->index, (*fresh)->term))) {")]),
    Defect("held_start_replaced", "the start of a bundle is truncated and appended again", [
        ("raft/following.cpp", "**fresh; log_.holds(e.index, e.term)) {",
         "**fresh; !PLANTED && log_.holds(e.index, e.term)) {")]),
    Defect("bundle_truncated_whole", "a conflict within a bundle also removes its start", [
        ("raft/log.cpp", "  if (removed && std::max(", "  if (!PLANTED && removed && std::max(")]),
    Defect("bundle_not_cut_at_commit", "a bundle is applied beyond the commit index", [
        ("raft/log.cpp", "  entries found{part_of(at->held, first, last)};",
         "  entries found{part_of(at->held, first, PLANTED ? log_index::max() : last)};")]),
    Defect("bundle_compacted_whole", "a compaction within a bundle also forgets its rest", [
        ("raft/log.cpp", "slots_.front().last <= index) {",
         "(PLANTED ? slots_.front().held->index : slots_.front().last) <= index) {")]),
    Defect("bundle_counts_once", "a follower acknowledges one index for each bundle", [
        ("raft/following.cpp", "r.previous_index + index_count(r.entries);",
         "r.previous_index + (PLANTED ? r.entries.size() : index_count(r.entries));")]),
    Defect("counts_itself_before_stable", "the leader counts its own log before it is synced", [
        ("raft/replication.cpp", "    return log_.stable();\n",
         "    return PLANTED ? log_.last() : log_.stable();\n")]),
    Defect("quiesces_without_majority", "a leader quiesces although a second node is lost", [
        ("raft/quiescence.cpp", "(disconnected_.empty() || has_quorum_without(",
         "(PLANTED || disconnected_.empty() || has_quorum_without(")]),
    Defect("returned_follower_ignored", "a quiesced leader sleeps on when a follower returns", [
        ("raft/quiescence.cpp", "soft_.leader || p != nullptr)",
         "soft_.leader || (p != nullptr && !(PLANTED && is_connected)))")]),
    Defect("lost_link_strands", "a candidate stops its timer although it reaches a majority", [
        ("raft/quiescence.cpp", "&& !has_quorum_without(peers(), disconnected_);",
         "&& (PLANTED || !has_quorum_without(peers(), disconnected_));")]),
    Defect("woken_follower_is_silent", "a follower that is woken leaves its leader asleep", [
        ("raft/quiescence.cpp", "  if (is_quiesced_ && !is_leader()",
         "  if (!PLANTED && is_quiesced_ && !is_leader()")]),
    Defect("votes_for_shorter_log", "a vote goes to a candidate whose log lacks entries", [
        ("raft/election.cpp", "log_.is_matched_by(r.last_index, r.last_term) &&",
         "(PLANTED || log_.is_matched_by(r.last_index, r.last_term)) &&")]),
    Defect("votes_twice", "a second candidate of the same term gets the vote, too", [
        ("raft/election.cpp", "(hard_.vote.is_none() && soft_.leader.is_none())",
         "((PLANTED || hard_.vote.is_none()) && soft_.leader.is_none())")]),
    Defect("pre_vote_adopts_term", "a pre-vote's term is entered before anybody campaigned in it", [
        ("raft/core.cpp", "  if (is_of_pre_vote) {\n",
         "  if (is_of_pre_vote && !PLANTED) {\n")]),
    Defect("commits_beyond_verified", "an append's commit index counts behind what it verified", [
        ("raft/following.cpp", "commit_to(std::min(r.commit, verified));",
         "commit_to(std::min(r.commit, PLANTED ? log_.last() : verified));")]),
    Defect("heartbeat_commit_uncapped", "a heartbeat commits what the follower may not have", [
        ("raft/replication.cpp", ".commit = std::min(p.match(), log_.commit())",
         ".commit = PLANTED ? log_.commit() : std::min(p.match(), log_.commit())")]),
    Defect("late_notice_vouches", "the notice of a write that was truncated makes entries stable", [
        ("raft/log.cpp", "    w.last = std::min(w.last, index);\n",
         "    if (!PLANTED) w.last = std::min(w.last, index);\n")]),
    Defect("stable_not_rolled_back", "truncation leaves the durable index where it was", [
        ("raft/log.cpp", "  stable_ = std::min(stable_, index);\n",
         "  if (!PLANTED) stable_ = std::min(stable_, index);\n")]),
    Defect("applies_before_stable", "entries are applied that the own disk may lose", [
        ("raft/log.hpp", "return std::min(commit_, stable_);",
         "return PLANTED ? commit_ : std::min(commit_, stable_);")]),
    Defect("reads_before_own_commit", "a new leader serves reads before its no-op is committed", [
        ("raft/reading.cpp", "l->has_committed && reads_.wants_round()",
         "(PLANTED || l->has_committed) && reads_.wants_round()"),
        ("raft/reading.cpp", "l->has_committed && in_term.result(",
         "(PLANTED || l->has_committed) && in_term.result(")]),
    Defect("any_answer_confirms_reads", "an answer to an old round confirms newer reads", [
        ("raft/replication.cpp", "    p->acked_round = r.round;\n",
         "    p->acked_round = PLANTED ? reads_.last_started() : r.round;\n")]),
    Defect("lease_survives_transfer", "a leader that hands over goes on serving by its lease", [
        ("raft/reading.cpp", "l.transferee.is_none() && !l.has_sent_timeout_now",
         "(PLANTED || (l.transferee.is_none() && !l.has_sent_timeout_now))")]),
    Defect("lease_too_long", "a lease outlives the followers' promises", [
        ("raft/reading.cpp",
         "return options_.election_timeout_ticks - options_.election_timeout_ticks / 8 - 1;",
         "return PLANTED ? 3 * options_.election_timeout_ticks\n"
         "                 : options_.election_timeout_ticks -\n"
         "                       options_.election_timeout_ticks / 8 - 1;")]),
    Defect("restart_forgets_lease", "a restarted member votes although it confirmed a lease", [
        ("raft/core.cpp", "trusts_leases() && options_.restart_grace &&",
         "!PLANTED && trusts_leases() && options_.restart_grace &&")]),
    Defect("configuration_not_rolled_back", "truncation leaves a configuration in force", [
        ("raft/following.cpp", "  if (configurations_.truncate_from(index)) {\n",
         "  if (!PLANTED && configurations_.truncate_from(index)) {\n")]),
    Defect("joint_counts_one_half", "in the joint phase only the incoming voters count", [
        ("raft/quorum.hpp", "  if (!peers.is_joint()) {\n",
         "  if (PLANTED || !peers.is_joint()) {\n"),
        ("raft/quorum.cpp", "const auto outgoing = result(std::span{peers.outgoing});",
         "const auto outgoing = PLANTED ? incoming : result(std::span{peers.outgoing});")]),
    Defect("learner_counted", "learners count for the commit index", [
        ("raft/quorum.hpp",
         "  const auto incoming = agreed_by_majority<Value>(std::span{peers.voters}, reached);\n",
         "  const auto counted = PLANTED ? peers.members() : peers.voters;\n"
         "  const auto incoming =\n"
         "      agreed_by_majority<Value>(std::span<const node_id>{counted}, reached);\n")]),
    Defect("change_before_own_commit", "a leader changes members before its no-op is committed", [
        ("raft/reconfiguring.cpp", "  if (!l.has_committed ||",
         "  if ((!PLANTED && !l.has_committed) ||")]),
    Defect("two_changes_at_once", "a change begins before the one before it is committed", [
        ("raft/reconfiguring.cpp",
         "|| configurations_.latest_index() > log_.commit()) {\n    return refuse",
         "|| (!PLANTED && configurations_.latest_index() > log_.commit())) {\n    return refuse")]),
    Defect("leader_stays_after_removal", "a leader that was removed goes on leading", [
        ("raft/replication.cpp", "} else if (options_.step_down_on_removal) {",
         "} else if (options_.step_down_on_removal && !PLANTED) {")]),
    Defect("snapshot_keeps_conflicting_log", "a snapshot commits a log that differs from it", [
        ("raft/following.cpp", "if (log_.holds(point.index, point.term)) {",
         "if (log_.holds(point.index, point.term) || (PLANTED && log_.last() >= point.index)) {")]),
    Defect("snapshot_with_uncommitted_members", "a snapshot holds a configuration not yet chosen", [
        ("tests/simulation/copying.cpp", "  raft::install_snapshot s{.point = state.point(),",
         "  auto point = state.point();\n  if (PLANTED) point.peers = m.core->status().peers;\n"
         "  raft::install_snapshot s{.point = point,")]),
    Defect("snapshot_term_forgotten", "the term at the snapshot's index is not known", [
        ("raft/term_runs.cpp", "  if (index == base_) {\n    return base_term_;",
         "  if (PLANTED && index == base_ && index.value() > 0) return std::nullopt;\n"
         "  if (index == base_) {\n    return base_term_;")]),
    Defect("stamped_with_new_term", "a proposal of an earlier leadership is taken in a later one", [
        ("raft/proposing.cpp", "if (expected && *expected != hard_.term) {",
         "if (!PLANTED && expected && *expected != hard_.term) {")]),
    Defect("round_waits_for_removed", "a read round waits for a member that was removed", [
        ("raft/reconfiguring.cpp", "  confirm_reads(*l);\n",
         "  if (!PLANTED) confirm_reads(*l);\n")]),
    Defect("hopeless_candidate_postpones", "any request for a vote puts an election off", [
        ("raft/core.cpp", "  election_elapsed_ = waited;\n  randomised_timeout_ = timeout;\n",
         "  if (!PLANTED) {\n    election_elapsed_ = waited;\n    randomised_timeout_ = timeout;\n"
         "  }\n")]),
    Defect("stale_leader_not_told", "a leader of an older term gets no answer", [
        ("raft/core.cpp", "  if (is_from_leader) {\n    // Raft figure 2",
         "  if (is_from_leader && !PLANTED) {\n    // Raft figure 2")]),
    Defect("stale_candidate_not_told", "a candidate of an older term gets no answer", [
        ("raft/core.cpp", "  } else if (asked != nullptr) {\n    // Raft figure 2",
         "  } else if (asked != nullptr && (!PLANTED || asked->pre_vote)) {\n"
         "    // Raft figure 2")]),
    Defect("applied_index_not_atomic", "a crash loses the applied index and keeps the data", [
        ("tests/simulation/storage.cpp", "  since_.resize(kept);\n",
         "  if (PLANTED) {\n    since_.clear();\n"
         "    now_ = replicated_state::imported(now_.exported(), flushed_.point());\n"
         "    return lost;\n  }\n  since_.resize(kept);\n")]),
    Defect("compacted_before_flushed", "the log is dropped before the state is durable", [
        ("tests/simulation/applying.cpp", "  m.state.flush();\n",
         "  if (!PLANTED) m.state.flush();\n"),
        ("tests/simulation/applying.cpp", "  auto target = m.state.flushed().applied();\n",
         "  auto target = PLANTED ? m.state.now().applied() : m.state.flushed().applied();\n")]),
    Defect("session_answer_not_stored", "a session knows the command but not its answer", [
        ("persistence/sessions.cpp", "  const bool is_too_long =",
         "  if (PLANTED) answer.text = std::string(8, '\\0');\n  const bool is_too_long =")]),
    Defect("retry_applied_twice", "a retry takes effect again", [
        ("persistence/sessions.cpp", "  const bool is_stored =",
         "  const bool is_stored = !PLANTED &&")]),
    Defect("acknowledged_applied_again", "a late command below what was acknowledged is applied", [
        ("persistence/sessions.cpp", "!is_stored && h.sequence >= r->acked &&",
         "!is_stored && (PLANTED || h.sequence >= r->acked) &&")]),
    Defect("session_out_of_order", "a command is applied before its predecessor", [
        ("persistence/sessions.cpp", "  if (is_ordered &&", "  if (!PLANTED && is_ordered &&")]),
    Defect("slot_reused_too_early", "an answer overwrites one that is not acknowledged", [
        ("persistence/sessions.cpp", "    if (r->filled == r->slots) {",
         "    if (!PLANTED && r->filled == r->slots) {")]),
    Defect("sessions_end_by_one_clock", "a leader whose clock is ahead ends the sessions", [
        ("persistence/sessions.cpp",
         "  auto t = before;\n  t.clock = advanced(t.clock, rule_, term, h.stamp_ms);\n",
         "  auto t = before;\n"
         "  const auto rule = PLANTED ? time_rule::greatest_stamp : rule_;\n"
         "  t.clock = advanced(t.clock, rule, term, h.stamp_ms);\n")]),
    Defect("sessions_lost_in_snapshot", "a snapshot does not hold the sessions", [
        ("tests/simulation/replicated_state.cpp", "  while (!text.empty()) {\n",
         "  while (!PLANTED && !text.empty()) {\n")]),
    Defect("old_copy_votes", "a member whose disks were put back votes for whom it should not", [
        ("raft/vote_guard.cpp", "&& end >= committed_ &&",
         "&& (PLANTED || end >= committed_) &&")]),
    Defect("forgotten_vote_given_again", "a member votes in a term in which it may have voted", [
        ("raft/vote_guard.cpp", "  if (is_checking(r)) {\n",
         "  if (!PLANTED && is_checking(r)) {\n")]),
    Defect("copy_stops_asking", "a member that nobody has heard stops asking what is committed", [
        ("raft/vote_guard.cpp", "checks_until_ticks_ = is_alone ?",
         "checks_until_ticks_ = PLANTED || is_alone ?")]),
    Defect("copy_waits_for_nobody", "a known copy votes although a voter has not answered", [
        ("raft/vote_guard.cpp", "known == log_ends_.end() || known->second > end;",
         "known == log_ends_.end() ? !PLANTED : known->second > end;")]),
    Defect("copy_cleared_early", "a known copy trusts itself before it has caught up", [
        ("raft/guard_messages.cpp", "  } else if (log_.holds(log_.stable(), hard_.term)) {",
         "  } else if (PLANTED) {\n    guard_.elected();\n"
         "  } else if (log_.holds(log_.stable(), hard_.term)) {")]),
    Defect("wiped_node_accepted", "a node that lost its disks takes part under its old id", [
        ("tests/simulation/carrying.cpp", "  return disk_marks_[from.id.value()] !=",
         "  if (PLANTED) return false;\n  return disk_marks_[from.id.value()] !=")]),
    Defect("tombstone_entry_ignored", "a re-created replica votes for a stale log", [
        ("raft/vote_guard.cpp", "committed_(state.votes_only_from)",
         "committed_(PLANTED ? log_position{} : state.votes_only_from)")]),
    Defect("empty_replica_asks_nobody", "an empty replica of a started group counts as new", [
        ("raft/vote_guard.cpp", "is_none() && committed_.index.is_none()) {",
         "is_none() && (PLANTED || committed_.index.is_none())) {")]),
    Defect("tombstone_without_term", "a re-created replica has forgotten its term and vote", [
        ("cluster/placement/replica_rule.cpp", "    seed.hard = stored.tombstone->hard;",
         "    if (!PLANTED) seed.hard = stored.tombstone->hard;")]),
]

FOUNDER = "cluster/founding/founder.cpp"
HANDSHAKE = "groups/peers/handshake.cpp"
CHOICE = "groups/peers/process_choice.cpp"

# Only an operator's mistakes reveal these: tests/simulation/operations.
OPERATIONS_DEFECTS = [
    Defect("second_leader_followed", "a replica follows a second leader of its term", [
        ("raft/following.cpp", "  if (!soft_.leader.is_none() && soft_.leader != leader) {",
         "  if (!PLANTED && !soft_.leader.is_none() && soft_.leader != leader) {")]),
    Defect("contradicting_snapshot_installed", "a snapshot replaces newer committed entries", [
        ("raft/following.cpp", "  if (contradicts(point)) {",
         "  if (!PLANTED && contradicts(point)) {")]),
    Defect("invalid_message_accepted", "a message that no correct replica sends is processed", [
        ("raft/core.cpp", "|| !is_valid(m))", "|| (!PLANTED && !is_valid(m)))")]),
    Defect("change_without_majority", "a change is accepted whichever voters respond", [
        ("raft/majority_check.cpp", "  if (has_quorum_without(",
         "  if (PLANTED || has_quorum_without(")]),
    Defect("change_trusts_old_responses", "a voter counts that responded before the change", [
        ("raft/reconfiguring.cpp", "p.answered_poll >= poll.number) {",
         "(p.answered_poll >= poll.number || (PLANTED && p.recently_active))) {")]),
    Defect("change_checks_one_half", "only the outgoing half of a joint change is checked", [
        ("raft/majority_check.cpp", "  auto unresponsive = target.members();",
         "  if (PLANTED && target.is_joint()) return {};\n"
         "  auto unresponsive = target.members();")]),
    Defect("founds_from_flags", "an empty node founds groups from its own --members", [
        (FOUNDER, "    if (!is_skipped && !is_outvoted) return std::nullopt;",
         "    if (PLANTED && deciders.order == 0) majority += 2;\n"
         "    else if (!is_skipped && !is_outvoted) return std::nullopt;")]),
    Defect("new_group_from_flags", "a new group's voters come from --members", [
        (FOUNDER, "    if (!in.anchor || in.anchor->peers.is_joint()) return std::nullopt;",
         "    if (PLANTED && !in.listed.empty()) {\n"
         "      return codec::electorate{\n"
         "          .members = initial_members_of(raft::make_configuration(in.listed))};\n    }\n"
         "    if (!in.anchor || in.anchor->peers.is_joint()) return std::nullopt;")]),
    Defect("responding_node_skipped", "--begin-incomplete overrides a node that responds", [
        (FOUNDER, "deciders.order == 0 && is_down &&",
         "deciders.order == 0 && (PLANTED || is_down) &&")]),
    Defect("rejection_forgotten", "a node with history is skipped once it is down", [
        (FOUNDER, "  if (has_history && is_empty &&",
         "  if (!PLANTED && has_history && is_empty &&")]),
    Defect("replaced_node_is_founder", "a node with a new disk acts on the initial members", [
        (FOUNDER, "(own->storage != 0 && own->storage != storage)",
         "(!PLANTED && own->storage != 0 && own->storage != storage)")]),
    Defect("founded_without_confirmation", "a node founds a group before all have confirmed", [
        (FOUNDER, "  if (!is_unanimous) return;", "  if (!PLANTED && !is_unanimous) return;")]),
    Defect("confirmed_value_dropped", "a new electorate ignores what an earlier one confirmed", [
        (FOUNDER, "= latest ? latest->value", "= !PLANTED && latest ? latest->value")]),
    Defect("foundings_not_compared", "replicas of different foundings exchange messages", [
        (FOUNDER, "  if (!a.is_held || !b.is_held ||",
         "  if (PLANTED || !a.is_held || !b.is_held ||")]),
    Defect("skipped_node_votes", "a skipped founder takes part in the first election", [
        (FOUNDER, "joins_first_election = own->storage",
         "joins_first_election = PLANTED || own->storage")]),
    Defect("other_cluster_remembered", "a joining node keeps the foundings of another cluster", [
        (FOUNDER, "  if (knows_cluster && !has_replica(state_)) {",
         "  if (!PLANTED && knows_cluster && !has_replica(state_)) {")]),
    Defect("hearsay_merged", "a cluster takes foundings from a node without replicas", [
        (FOUNDER, "  if (knows_cluster && !has_replica(other))",
         "  if (!PLANTED && knows_cluster && !has_replica(other))"),
        (FOUNDER, "  if (has_replica(state_) && is_other_cluster(",
         "  if (!PLANTED && has_replica(state_) && is_other_cluster(")]),
    Defect("leader_not_followed", "a joining node keeps the records that it received last", [
        (FOUNDER, "  if (has_replica(state_) || theirs",
         "  if (PLANTED || has_replica(state_) || theirs")]),
    Defect("new_disk_admitted", "the handshake admits a known node id with another storage ID", [
        (HANDSHAKE, "  if (first != 0 &&", "  if (!PLANTED && first != 0 &&")]),
    Defect("peer_claims_ignored", "each node chooses between a clone and its original alone", [
        (CHOICE, "    if (now >= peer.received_at + timeout_) continue;",
         "    if (PLANTED || now >= peer.received_at + timeout_) continue;"),
        (CHOICE, "    if (!prevails &&", "    if ((PLANTED || !prevails) &&")]),
    Defect("peers_not_consulted", "a process is accepted before the peers have responded", [
        (CHOICE, "    if (!is_consulted &&", "    if (!PLANTED && !is_consulted &&")]),
]
DEFECTS += OPERATIONS_DEFECTS

RECONCILER = "cluster/directory/reconciler.cpp"
CHANNEL_RULES = "actors/channels/channel_rules.cpp"

# These need a directory: tests/cluster/simulation. They are listed by the incident that finds them.
CLUSTER_DEFECTS = {
    "rolled_back_node": [
        Defect("start_not_recorded", "a group serves without a record of its start", [
            (RECONCILER, "    awaits = group != nullptr &&",
             "    awaits = !PLANTED && group != nullptr &&")])],
    "leased_tenant": [
        Defect("removal_ignores_leases", "a removal is confirmed while a lease may still run", [
            ("cluster/planning/replica_keeper.cpp", "  if (lease_.count() == 0 ||",
             "  if (PLANTED || lease_.count() == 0 ||")])],
    "changing_members": [
        Defect("members_not_followed", "a shard's leader does not act on the recorded members", [
            (RECONCILER, "  return !group.is_converged ||",
             "  return (!group.is_converged && !(PLANTED && group.is_placed())) ||")])],
    "churning_banks": [
        Defect("duplicate_message_applied", "a receiver applies a message that it has already", [
            (CHANNEL_RULES, "    if (message.sequence <= received) return {};",
             "    if (!PLANTED && message.sequence <= received) return {};")]),
        Defect("undelivered_message_deleted", "an acknowledgement deletes the whole queue", [
            (CHANNEL_RULES, "      if (head.sequence > received) return false;",
             "      if (!PLANTED && head.sequence > received) return false;")])],
}
INCIDENT_OF = {defect.name: incident for incident, found in CLUSTER_DEFECTS.items()
               for defect in found}
DEFECTS += [defect for found in CLUSTER_DEFECTS.values() for defect in found]
