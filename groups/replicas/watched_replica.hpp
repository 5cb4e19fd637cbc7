// watched_replica: the part of watching one replica that depends on time: how long its processor
// has made no progress, how long a difference has been open, and when a peer may be rebuilt again.
// Time is an input. Independent of actors and of the network.
#pragma once

#include <chrono>
#include <map>
#include <optional>

#include "groups/group_placement.hpp"
#include "groups/replicas/assessment.hpp"
#include "groups/replicas/report_table.hpp"
#include "groups/tables/local_groups.hpp"

namespace troupe::groups {

inline constexpr std::chrono::milliseconds watch_interval{250};

class watched_replica {
 public:
  /// `stuck_after`: how long a processor may make no progress.
  watched_replica(group_entry_ptr entry, raft::node_id self, clock::duration stuck_after);

  struct outcome {
    bool wakes_member = false;  ///< it has something to do
    bool looks_again = false;   ///< at the next interval, even if nothing changes
  };
  /// Publishes the replica's report, and records in its monitor what follows from all reports.
  /// `placement` may be null.
  outcome look(report_table& reports, const group_placement* placement, clock::time_point now);

  [[nodiscard]] const group_entry& entry() const { return *entry_; }

 private:
  struct rebuild_pace {
    clock::time_point last{};
    clock::duration pause{};
  };

  /// True while the processor is busy.
  bool check_progress(clock::time_point now);
  void check_data(const replica_set& all, const actors::replica_facts& facts,
                  clock::time_point now);
  void check_replies(const replica_set& all, clock::time_point now);
  /// True while a peer waits to be rebuilt from this replica.
  bool rebuild_peers(const replica_set& all, clock::time_point now);
  void log_change();

  group_entry_ptr entry_;
  actors::apply_monitor& monitor_;
  raft::node_id self_;
  clock::duration stuck_after_;
  /// Grows with the hooks that did return: else a slow leader_started would pass the leadership
  /// round forever.
  clock::duration hook_stuck_after_;

  actors::processor_progress progress_;
  clock::time_point sampled_at_{};
  clock::duration stalled_for_{};
  std::optional<clock::time_point> open_since_;
  bool has_logged_difference_ = false;
  bool has_checked_data_ = false;
  raft::log_index replies_differ_at_;
  std::optional<clock::time_point> replies_differ_until_;
  std::map<raft::node_id, rebuild_pace> rebuilds_;
  codec::replica_state logged_ = codec::replica_state::healthy;
};

}  // namespace troupe::groups
