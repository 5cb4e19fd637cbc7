// The requests and replies that feed the vote guard. vote_guard.hpp explains why they are needed.
#include "raft/core.hpp"

namespace troupe::raft {

vote_guard::replica core::guarded() const {
  return {.peers = &peers(),
          .hard = hard_,
          .last = {.term = log_.last_term(), .index = log_.last()},
          .now_ticks = now_};
}

void core::adopt_reported_term() {
  if (guard_.abstains_through() > hard_.term) {
    adopt_term(guard_.abstains_through());
  }
}

// ---- what is committed ----------------------------------------------------------------------

void core::ask_what_is_committed(node_id peer) {
  if (guard_.needs_commit_of(guarded(), peer)) {
    send(peer, commit_request{});
  }
}

// A snapshot in flight covers whatever the follower has lost, and the host reports its end.
// Abandoning it would start another export each time the request is repeated.
void core::probe_anew(progress& p) {
  if (p.state() != progress_state::snapshot) {
    p.begin_anew(next(log_.last()));
    send_append(p, true);
    return;
  }
  p.forget_match();
  // The follower may have restarted with this snapshot or an earlier one. If it needs none, it
  // accepts a probe at the base of our log; a rejection is ignored in this state.
  post_append(p,
              {.previous_index = log_.base(),
               .previous_term = log_.term_at(log_.base()).value_or(raft::term{}),
               .commit = log_.commit(),
               .entries = {}},
              0);
}

void core::receive(const message& m, commit_request& /*r*/) {
  const log_index index = log_.commit();
  if (auto* l = leading(); l != nullptr && find(*l, m.from) != nullptr) {
    probe_anew(*find(*l, m.from));
  }
  send(m.from, commit_response{.index = index, .term = log_.term_at(index).value_or(raft::term{})});
}

void core::receive(const message& m, commit_response& r) {
  guard_.commit_reported(guarded(), m.from, m.term, {.term = r.term, .index = r.index});
  adopt_reported_term();
}

// ---- where logs end -------------------------------------------------------------------------

void core::ask_where_logs_end() {
  for (const node_id id : peers().members()) {
    if (id != options_.self && peers().is_voter(id)) {
      send(id, log_end_request{});
    }
  }
}

void core::receive(const message& m, log_end_request& /*r*/) {
  send(m.from, log_end_response{.index = log_.last(), .term = log_.last_term()});
}

void core::receive(const message& m, log_end_response& r) {
  guard_.log_end_reported(m.from, m.term, {.term = r.term, .index = r.index});
  adopt_reported_term();
}

void core::compare_copy_with_leader() {
  if (!guard_.knows_log_end_of(soft_.leader)) {
    send(soft_.leader, log_end_request{});
  } else if (log_.holds(log_.stable(), hard_.term)) {
    // Raft §5.4.3: an entry of the leader's term implies all that earlier terms committed.
    guard_.replicated(soft_.leader, {.term = hard_.term, .index = log_.stable()});
  }
}

}  // namespace troupe::raft
