// Raft §5.3 and §7, the follower's side.
#include <algorithm>

#include "raft/bundle.hpp"
#include "raft/core.hpp"

namespace troupe::raft {

bool core::contradicts(const append_request& r) const {
  const auto differs = [this](log_index index, raft::term t) {
    const auto ours = log_.term_at(index);
    return ours && *ours != t;
  };
  if (r.previous_index > log_.commit()) {
    return false;
  }
  const auto committed = std::find_if(r.entries.begin(), r.entries.end(),
                                      [this](const auto& e) { return e->index > log_.commit(); });
  return differs(r.previous_index, r.previous_term) ||
         std::any_of(r.entries.begin(), committed, [&](const auto& e) {
           // Terms never fall, so the two ends of what we have committed of a bundle decide.
           const log_index last = std::min(e->last(), log_.commit());
           const log_index first = std::min(std::max(e->index, log_.base()), last);
           return differs(first, e->term) || differs(last, e->term);
         });
}

bool core::contradicts(const snapshot_point& point) const {
  if (point.index > log_.commit()) {
    return point.term < log_.term_at(log_.commit());
  }
  const auto ours = log_.term_at(point.index);
  return ours && *ours != point.term;
}

void core::stop(conflict_kind kind, const message& m, log_index index) {
  become_follower(hard_.term, node_id{});
  conflict_ = raft::conflict{
      .kind = kind, .peer = m.from, .term = m.term, .index = std::max(index, log_index{1})};
  out_.differs_at = conflict_->index;
}

bool core::follow(const message& m) {
  const node_id leader = m.from;
  if (!soft_.leader.is_none() && soft_.leader != leader) {
    // Raft §5.2. Entries of the two leaders could not be told apart by index and term.
    stop(conflict_kind::two_leaders, m, next(log_.commit()));
    return false;
  }
  if (!std::holds_alternative<follower_state>(role_)) {
    become_follower(hard_.term, leader);
  }
  election_elapsed_ = 0;
  set_leader(leader);
  if (trusts_leases()) {
    promised_until_ = now_ + options_.election_timeout_ticks;
  }
  return true;
}

void core::commit_to(log_index index) {
  log_.commit_to(index);
  configurations_.committed(log_.commit());
}

void core::truncate_from(log_index index) {
  log_.truncate_from(index);
  if (configurations_.truncate_from(index)) {
    configuration_changed();
  }
}

void core::receive(const message& m, append_request& r) {
  if (!follow(m)) {
    return;
  }
  if (contradicts(r)) {
    // What is committed is the same in every log (Raft §5.4.3): one of the two is not what it was.
    stop(conflict_kind::entries_differ, m, std::min(log_.commit(), next(r.previous_index)));
    return;
  }
  if (r.previous_index < log_.commit()) {
    // Late or repeated. What is committed is the same in every log.
    accept(m.from, log_.commit());
    return;
  }
  if (!log_.holds(r.previous_index, r.previous_term)) {
    reject(m.from, r);
    return;
  }
  const log_index verified = r.previous_index + index_count(r.entries);
  append_from_leader(r);
  // Not further than this request has verified: behind it our log may differ from the leader's.
  commit_to(std::min(r.commit, verified));
  accept(m.from, verified);
}

// Raft §5.3, end: entries of terms that the leader's log cannot hold in front of the refused index
// are skipped at once, a term at a time; the leader does the same with its own log.
void core::reject(node_id leader, const append_request& r) {
  const log_index from = std::min(r.previous_index, log_.last());
  const auto [index, t] = log_.last_not_above(from, r.previous_term);
  promise(leader, hard_.term,
          append_response{.accepted = false,
                          .matched = {},
                          .rejected_index = r.previous_index,
                          .hint_index = index,
                          .hint_term = t});
}

// Raft §5.3: only an entry that conflicts takes what follows it away. A delayed request that holds
// less than our log must not.
void core::append_from_leader(append_request& r) {
  const auto fresh = std::find_if(r.entries.begin(), r.entries.end(), [this](const entry_ptr& e) {
    return !log_.holds(e->last(), e->term);
  });
  if (fresh == r.entries.end()) {
    return;
  }
  if (const entry& e = **fresh; log_.holds(e.index, e.term)) {
    // We hold the start of this bundle, and may have acknowledged it.
    const log_index held = log_.last_not_above(std::min(e.last(), log_.last()), e.term).first;
    *fresh = part_of(*fresh, next(held));
  }
  if ((*fresh)->index <= log_.last()) {
    truncate_from((*fresh)->index);
  }
  for (auto e = fresh; e != r.entries.end(); ++e) {
    append_entry(std::move(*e));
  }
}

void core::receive(const message& m, heartbeat_request& r) {
  if (!follow(m)) {
    return;
  }
  // The leader says no more than it knows us to have. If we have less, our log was lost: then what
  // we hold at that index, if anything, is not verified.
  // Nor is it before the leader knows that we began anew.
  if (!guard_.is_checking(guarded()) && r.commit <= log_.last()) {
    commit_to(r.commit);
  }
  if (is_copy()) {
    compare_copy_with_leader();
  }
  const bool quiesced = follow_into_quiescence(r);
  promise(m.from, hard_.term, heartbeat_response{.round = r.round, .quiesced = quiesced});
}

// Raft §5.3, log matching: if our entry at that index has the leader's term, our log equals the
// leader's up to there. So the notice is safe whatever was lost or reordered before it.
void core::receive(const message& m, commit_notice& r) {
  if (follow(m) && log_.holds(r.commit, m.term)) {
    commit_to(r.commit);
  }
}

void core::receive(const message& m, install_snapshot& r) {
  if (!follow(m)) {
    return;
  }
  const auto& point = r.point;
  if (contradicts(point)) {
    stop(conflict_kind::snapshot_differs, m, std::min(log_.commit(), point.index));
    return;
  }
  if (point.index > log_.commit()) {
    if (log_.holds(point.index, point.term)) {
      // All that the snapshot covers is here: the log is worth more.
      commit_to(point.index);
    } else {
      log_.replace_by(point);
      configurations_.reset(point.index, point.peers);
      is_apply_fetch_pending_ = false;
      out_.committed.clear();
      installing_ = std::move(r);
    }
  }
  accept(m.from, log_.commit());
}

}  // namespace troupe::raft
