// start_report: has the cluster record that a shard has started, before the shard serves its first
// request. Otherwise two replicas that were rolled back to before that, or had not begun, could
// elect each other and start it again (docs/internals/membership.md). Independent of where the
// record is kept.
//
// After a rescue, the shard may take the place of one that was lost with all its replicas. So its
// log then starts with a leap (raft/rescue.hpp), and only an entry after that is reported.
//
// The report's response counts as the record too, because a broken link can keep the leader's own
// copy of the directory behind.
#pragma once

#include <tuple>

#include "actors/system_clock.hpp"
#include "groups/group_placement.hpp"
#include "groups/index_margin.hpp"
#include "groups/member/replica_parts.hpp"

namespace troupe::groups {

class start_report {
 public:
  /// `plan` may be null, and must outlive this object.
  start_report(const replica_parts& replica, membership_plan* plan)
      : replica_(replica), plan_(plan) {}

  /// A replica with entries holds nothing back: its shard may be older than these records, and must
  /// not depend on the directory's quorum.
  void started() {
    look_again();
    holds_requests_ = is_awaited_ && replica_.core->status().last.is_none();
  }
  /// The record may have changed.
  void look_again() {
    is_awaited_ = plan_ != nullptr && plan_->awaits_start();
    holds_requests_ = holds_requests_ && is_awaited_;
    // A shard that may have served requests must not leap.
    const bool leaps = is_awaited_ && !is_acknowledged_ && plan_->follows_rescue();
    first_index_ = raft::log_index{leaps ? index_margin : 1};
  }
  [[nodiscard]] bool holds_requests() const { return holds_requests_; }

  /// Call it before a leader proposes commands.
  void leap_if_due(raft::core& core) const {
    if (!is_awaited_ || first_index_.value() < index_margin || !replica_.leads()) return;
    const auto last = core.status().last;
    if (last >= first_index_) return;
    // A leader that rejects the leap rejects commands too.
    std::ignore = core.leap_to(index_beyond(last, system_now_ms()));
  }
  void committed(const raft::entry& last) { committed_ = {last.term, last.last()}; }
  /// Call it after the core's output has been handled.
  void flushed(clock::time_point now) {
    if (now < next_deadline()) return;
    is_acknowledged_ = plan_->report_start(committed_);
    holds_requests_ = holds_requests_ && !is_acknowledged_;
    repeat_at_ = now + replica_.facts().election_timeout();
  }
  /// The latest time for the next flush, also in a quiesced group.
  [[nodiscard]] clock::time_point next_deadline() const {
    const bool reports = is_awaited_ && replica_.leads() && committed_.index >= first_index_;
    return reports ? repeat_at_ : clock::time_point::max();
  }

 private:
  const replica_parts& replica_;
  membership_plan* plan_;
  bool is_awaited_ = false;
  bool is_acknowledged_ = false;  ///< reports go on, because a rescue may lose the record
  bool holds_requests_ = false;
  raft::log_index first_index_{1};  ///< the lowest that is reported
  raft::log_position committed_;
  clock::time_point repeat_at_{};
};

}  // namespace troupe::groups
