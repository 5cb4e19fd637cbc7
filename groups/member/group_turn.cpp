#include "groups/member/group_turn.hpp"

namespace troupe::groups {

bool group_turn::may_propose(raft::log_index commit, time_point now) {
  update(commit, true, now);
  if (line_ == nullptr || !had_several_ || now >= overdue_at_) return true;
  if (commit < last_) return !line_->is_crowded();
  has_asked_ = true;
  return line_->take(ticket_, now);
}

void group_turn::proposed(raft::log_index first, raft::log_index last, time_point now) {
  had_several_ = last > first;
  last_ = last;
  overdue_at_ = now + wait_max;
  uses_place_ = has_asked_ && line_->has_place(ticket_);
}

void group_turn::update(raft::log_index commit, bool is_waiting, time_point now) {
  is_waiting_ = is_waiting;
  const bool is_needed = uses_place_ ? commit < last_ && now < overdue_at_ : is_waiting;
  if (!is_needed) leave();
}

void group_turn::forget() {
  last_ = {};
  leave();
}

group_turn::time_point group_turn::next_deadline() const {
  return is_waiting_ || uses_place_ ? overdue_at_ : time_point::max();
}

void group_turn::leave() {
  uses_place_ = false;
  if (std::exchange(has_asked_, false)) line_->leave(ticket_);
}

}  // namespace troupe::groups
