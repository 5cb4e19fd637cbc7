// Thesis §6.4: linearizable reads without the log, and §6.4.1: leases.
#include <algorithm>

#include "raft/core.hpp"

namespace troupe::raft {

expected<void, refusal> core::read(read_id id) {
  disturb();
  if (auto* l = leading()) {
    if (!ask_read(*l, {node_id{}, id})) {
      return unexpected{refuse(refusal_code::overloaded)};
    }
    return {};
  }
  auto* f = std::get_if<follower_state>(&role_);
  if (f == nullptr || soft_.leader.is_none()) {
    return unexpected{refuse(refusal_code::not_leader)};
  }
  if (f->forwarded.size() >= options_.pending_reads_max) {
    return unexpected{refuse(refusal_code::overloaded)};
  }
  f->forwarded.push_back({id, now_});
  send(soft_.leader, read_index_request{.id = id});
  return {};
}

// ---- the leader -----------------------------------------------------------------------------

bool core::ask_read(leader_state& l, read_rounds::request r) {
  if (l.has_committed && has_lease(l)) {
    answer_read(r, log_.commit());
    return true;
  }
  return reads_.ask(r);
}

// A follower counts from when it heard the heartbeat, we from when we sent it. The margin is for
// the tick that is under way on either side, and for clocks that do not run alike.
std::uint32_t core::lease_ticks() const {
  return options_.election_timeout_ticks - options_.election_timeout_ticks / 8 - 1;
}

bool core::has_lease(const leader_state& l) const {
  return trusts_leases() && l.transferee.is_none() && !l.has_sent_timeout_now &&
         reads_.has_confirmed() && reads_.confirmed_at_ticks() >= leases_from_ &&
         now_ - reads_.confirmed_at_ticks() < lease_ticks();
}

// Before an entry of its own term is committed a leader does not know the commit index (Raft §8):
// reads wait for it, also in a group of one.
bool core::wants_read_round() const {
  const auto* l = std::get_if<leader_state>(&role_);
  return l != nullptr && l->has_committed && reads_.wants_round();
}

void core::start_read_round(leader_state& l) {
  broadcast_heartbeat(l, reads_.start(log_.commit(), now_));
  confirm_reads(l);
}

void core::confirm_reads(leader_state& l) {
  const auto confirmed = agreed<read_round>(peers(), [this, &l](node_id id) {
    const auto* p = id == options_.self ? nullptr : find(l, id);
    return p == nullptr ? (id == options_.self ? reads_.last_started() : read_round{})
                        : p->acked_round;
  });
  std::vector<read_rounds::served> served;
  reads_.confirm(confirmed, served);
  for (const auto& s : served) {
    answer_read(s.asked, s.index);
  }
}

void core::answer_read(const read_rounds::request& r, log_index index) {
  if (r.asker.is_none()) {
    out_.reads.push_back({r.id, index});
  } else {
    // The follower cannot serve the read before it knows that the index is committed.
    auto* p = leading() == nullptr ? nullptr : find(*leading(), r.asker);
    if (p != nullptr && p->told_commit < index) {
      send_commit(*p);
    }
    send(r.asker, read_index_response{.id = r.id, .index = index});
  }
}

// A heartbeat round shows that a majority was still in this term after the read began (Thesis
// §6.4). The request shows that for its sender, and we are in this term now: if the two of us are a
// majority, no round is needed.
void core::receive(const message& m, read_index_request& r) {
  auto* l = leading();
  votes in_term;
  in_term.record(options_.self, true);
  in_term.record(m.from, true);
  if (l != nullptr && l->has_committed && in_term.result(peers()) == vote_result::won) {
    answer_read({m.from, r.id}, log_.commit());
  } else if (l == nullptr || !ask_read(*l, {m.from, r.id})) {
    send(m.from, read_index_response{.id = r.id, .index = log_index{}});
  }
}

void core::fail_leader_reads() {
  for (const auto& r : reads_.clear()) {
    if (r.asker.is_none()) {
      out_.reads_failed.push_back(r.id);
    } else {
      send(r.asker, read_index_response{.id = r.id, .index = log_index{}});
    }
  }
}

// ---- the follower ---------------------------------------------------------------------------

void core::receive(const message& m, read_index_response& r) {
  auto* f = std::get_if<follower_state>(&role_);
  if (f == nullptr || m.from != soft_.leader) {
    return;
  }
  // Answers come in the order asked, but for those that were lost.
  const auto at = std::find_if(f->forwarded.begin(), f->forwarded.end(),
                               [&r](const forwarded_read& w) { return w.id == r.id; });
  if (at == f->forwarded.end()) {
    return;
  }
  f->forwarded.erase(at);
  if (r.index.is_none()) {
    out_.reads_failed.push_back(r.id);
  } else {
    out_.reads.push_back({r.id, r.index});
  }
}

void core::expire_forwarded_reads() {
  auto* f = std::get_if<follower_state>(&role_);
  if (f == nullptr) {
    return;
  }
  auto alive = f->forwarded.begin();
  for (; alive != f->forwarded.end() &&
         now_ - alive->asked_at_ticks >= options_.election_timeout_ticks;
       ++alive) {
    out_.reads_failed.push_back(alive->id);
  }
  f->forwarded.erase(f->forwarded.begin(), alive);
}

void core::fail_forwarded_reads() {
  auto* f = std::get_if<follower_state>(&role_);
  if (f == nullptr) {
    return;
  }
  for (const auto& w : f->forwarded) {
    out_.reads_failed.push_back(w.id);
  }
  f->forwarded.clear();
}

}  // namespace troupe::raft
