// A member that starts again may not know what it promised: somebody may have put its directory
// back to an earlier state. Its log is shorter then than what it acknowledged, and a candidate that
// lacks committed entries could win by its vote.
//
// So it asks first what is committed, for one election timeout at most, and takes part in elections
// once it knows: from then on it votes only for logs that hold that, and campaigns only with one.
// No rightful leader is kept out, as each holds all committed entries (Raft §5.4.3). It may have
// forgotten a vote, too: it gives none in a term that others have entered already. Where nobody is
// up who knows of an entry, nobody can tell of it.
//
// The timeout counts from the first message of another member. Before that no election could be won
// anyway, and it may be long: a copy that runs beside its original is refused until that one ends.
#include <algorithm>
#include <tuple>

#include "raft/core.hpp"

namespace troupe::raft {

bool core::is_remembering() const {
  return now_ < remembers_until_ && !remembered_by_.has_all(peers(), options_.self);
}

void core::ask_what_is_committed(node_id peer) {
  if (peer != options_.self && is_remembering() && !remembered_by_.answer(peer)) {
    send(peer, commit_request{});
  }
}

// A snapshot under way holds whatever the follower has forgotten, and the host reports its end: to
// give it up would mean a second export beside it, as often as the question is repeated.
void core::probe_anew(progress& p) {
  if (p.state() != progress_state::snapshot) {
    p.begin_anew(next(log_.last()));
    send_append(p, true);
    return;
  }
  p.forget_match();
  // It may have started again with this snapshot or an earlier one. Whoever can do without accepts
  // a probe at the base of our log; the refusal of anybody else is ignored in this state.
  post_append(p, {log_.base(), *log_.term_at(log_.base()), log_.commit(), {}}, 0);
}

void core::receive(const message& m, commit_request&) {
  const log_index index = log_.commit();
  if (auto* l = leading(); l != nullptr && find(*l, m.from) != nullptr) {
    probe_anew(*find(*l, m.from));
  }
  send(m.from, commit_response{.index = index, .term = log_.term_at(index).value_or(raft::term{})});
}

void core::receive(const message& m, commit_response& r) {
  if (is_remembering()) {
    abstain_in(m.term);
  }
  remembered_by_.record(m.from, true);
  if (std::tuple(r.term, r.index) > std::tuple(remembered_.term, remembered_.index)) {
    remembered_ = r;
  }
}

void core::abstain_in(raft::term t) {
  abstains_in_ = std::max(abstains_in_, t);
  if (t > hard_.term) adopt_term(t);
}

bool core::holds_what_is_committed(log_index last_index, raft::term last_term) const {
  return std::tuple(last_term, last_index) >= std::tuple(remembered_.term, remembered_.index);
}

}  // namespace troupe::raft
