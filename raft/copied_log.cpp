// A member that knows its log to be a copy. The original may have acknowledged more, so a majority
// that counts this member proves nothing (Raft §5.4.1), and unlike after an ordinary start
// (remembering.cpp) no timeout ends the doubt.
//
// It asks where the logs of the others end. It votes once every voter has answered, and only for a
// log that is as complete as all of theirs: that one holds each entry that any of their disks
// shows to be committed. Meanwhile members with their own logs elect without it, if they are a
// majority.
//
// The log becomes its own when it leads, or durably holds what its leader had when asked.
#include <algorithm>
#include <tuple>

#include "raft/core.hpp"

namespace troupe::raft {

void core::ask_where_logs_end() {
  for (const node_id id : peers().members()) {
    if (id != options_.self && peers().is_voter(id)) {
      send(id, log_end_request{});
    }
  }
}

void core::receive(const message& m, log_end_request&) {
  send(m.from, log_end_response{.index = log_.last(), .term = log_.last_term()});
}

void core::receive(const message& m, log_end_response& r) {
  if (!is_copy()) {
    return;
  }
  // A later answer replaces an earlier one: a tail that was never committed may be gone.
  const bool is_first = log_ends_.insert_or_assign(m.from, r).second;
  if (is_first) {
    abstain_in(m.term);
  }
}

bool core::holds_what_voters_hold(log_index last_index, raft::term last_term) const {
  const auto members = peers().members();
  return std::all_of(members.begin(), members.end(), [&](node_id id) {
    const auto end = log_ends_.find(id);
    return id == options_.self || !peers().is_voter(id) ||
           (end != log_ends_.end() &&
            std::tuple(last_term, last_index) >= std::tuple(end->second.term, end->second.index));
  });
}

bool core::may_lead_with_copy() const {
  return options_.origin == log_origin::moved &&
         holds_what_voters_hold(log_.last(), log_.last_term());
}

void core::compare_copy_with_leader() {
  const auto end = log_ends_.find(soft_.leader);
  if (end == log_ends_.end()) {
    return send(soft_.leader, log_end_request{});
  }
  // Raft §5.4.3: with an entry of the leader's term comes all that earlier terms committed.
  if (log_.holds(log_.stable(), hard_.term) &&
      std::tuple(hard_.term, log_.stable()) >= std::tuple(end->second.term, end->second.index)) {
    options_.origin = log_origin::own;
  }
}

}  // namespace troupe::raft
