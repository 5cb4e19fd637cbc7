// replica_status: what a replica tells operators: its status, whether it is ready, and the log
// messages about its leaders and followers. It only reads the other parts, and changes nothing in
// Raft.
#pragma once

#include <optional>
#include <string>

#include "groups/member/cluster_agreement.hpp"
#include "groups/member/follower_lag.hpp"
#include "groups/member/leader_changes.hpp"
#include "groups/member/leadership_story.hpp"
#include "groups/member/membership_watch.hpp"
#include "groups/member/pending_reads.hpp"
#include "groups/member/read_lag.hpp"
#include "groups/member/recent_longest.hpp"
#include "groups/member/replica_parts.hpp"

namespace troupe::groups {

class replica_status {
 public:
  replica_status(const replica_parts& replica, const cluster_agreement& agreement,
                 const membership_watch& membership, const pending_reads& reads,
                 const read_lag& lag)
      : replica_(replica),
        agreement_(agreement),
        membership_(membership),
        reads_(reads),
        read_lag_(lag) {}
  replica_status(const replica_status&) = delete;
  replica_status& operator=(const replica_status&) = delete;
  ~replica_status() { count_led_entries(); }

  /// These two also work while the replica is not loaded.
  [[nodiscard]] group_status describe(clock::time_point now) const;
  /// Empty if the replica knows its leader and has caught up since it started.
  [[nodiscard]] std::string not_ready() const;

  void started(clock::time_point now);
  void applied(clock::duration took, clock::time_point now) { apply_times_.add(took, now); }
  void received(const raft::message& m, clock::time_point now) { pause_.received(m, now); }
  /// The core's timers have been stopped until now.
  void was_dormant(clock::time_point now) { pause_.was_dormant(now); }
  /// `is_last_leader_gone`: the connection to the previous leader's node has closed.
  void role_changed(const raft::soft_state& soft, bool is_last_leader_gone, clock::time_point now);
  /// This leader is transferring leadership, so stepping down is not logged as a loss.
  void transfer_started() { leadership_.hands_over(true); }

  /// Logs a follower that stays behind, or a long time without a leader.
  void log_delays(clock::time_point now);
  /// When to call that again, even if the core has no timer.
  [[nodiscard]] clock::time_point next_deadline(clock::time_point now) const {
    return leadership_.long_without_at(now);
  }
  /// Logs that this leader is transferring leadership because of its disk.
  void log_disk_transfer(raft::node_id successor, clock::time_point now);
  void log_conflict() const;

 private:
  [[nodiscard]] std::string why_not_loaded(const founding_status& founding) const;
  void log(const story_line& line) const;
  void note_leader(leader_change change) const;
  /// Brings the kind's count up to date. Doing that only on request keeps it off the write path.
  void count_led_entries() const;

  const replica_parts& replica_;
  const cluster_agreement& agreement_;
  const membership_watch& membership_;
  const pending_reads& reads_;
  const read_lag& read_lag_;

  leadership_story leadership_{replica_.facts().self, replica_.facts().election_timeout()};
  leader_pause_timer pause_{replica_.facts().self, replica_.facts().heartbeat()};
  bool began_with_log_ = false;
  follower_lag lag_;
  recent_longest apply_times_;
  /// While it leads the group of a kind: the last entry in that kind's count.
  mutable std::optional<raft::log_index> counted_;
};

}  // namespace troupe::groups
