#include "groups/member/batch_permit.hpp"

namespace troupe::groups {

bool batch_permit::may_propose(raft::log_index commit, time_point now) {
  update(commit, true, now);
  if (limiter_ == nullptr || !had_several_ || now >= overdue_at_) return true;
  if (commit < last_) return !limiter_->is_crowded();
  has_asked_ = true;
  return limiter_->take(ticket_, now);
}

void batch_permit::proposed(raft::log_index first, raft::log_index last, time_point now) {
  had_several_ = last > first;
  last_ = last;
  overdue_at_ = now + wait_max;
  uses_place_ = has_asked_ && limiter_->has_place(ticket_);
}

void batch_permit::update(raft::log_index commit, bool is_waiting, time_point now) {
  is_waiting_ = is_waiting;
  const bool is_needed = uses_place_ ? commit < last_ && now < overdue_at_ : is_waiting;
  if (!is_needed) leave();
}

void batch_permit::forget() {
  last_ = {};
  leave();
}

batch_permit::time_point batch_permit::next_deadline() const {
  return is_waiting_ || uses_place_ ? overdue_at_ : time_point::max();
}

void batch_permit::leave() {
  uses_place_ = false;
  if (std::exchange(has_asked_, false)) limiter_->leave(ticket_);
}

}  // namespace troupe::groups
