// log_compaction: decides when a replica compacts its log. It tracks the log's size and what the
// other members are missing, and asks log_retention.hpp how much to keep. One compaction runs at a
// time. Independent of the snapshotter, which does the work.
//
// Only the leader knows where the other logs end. But any follower may be the leader when an absent
// member returns, so it keeps its whole log for a member to which its node has no connection.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "groups/member/log_retention.hpp"
#include "groups/member/replica_parts.hpp"

namespace troupe::groups {

class log_compaction {
 public:
  static constexpr std::size_t requests_max = 1'024;
  static constexpr std::uint64_t small_log_bytes = groups::small_log_bytes;
  /// A follower does not learn when a member has caught up, and allows it this long.
  static constexpr std::chrono::seconds catch_up_time{30};

  explicit log_compaction(const replica_parts& replica) : replica_(replica) {}
  log_compaction(const log_compaction&) = delete;
  log_compaction& operator=(const log_compaction&) = delete;
  ~log_compaction();

  /// From now on the log counts towards the node's total.
  void loaded(std::uint64_t log_bytes);
  /// Returns their size on disk.
  std::uint64_t appended(const raft::entries& entries);
  /// `follower` gets a snapshot at `index` or later, and will need the entries after it.
  void transfer_started(raft::node_id follower, raft::log_index index) {
    transfers_[follower] = index;
  }
  void leadership_ended() { transfers_.clear(); }
  /// Queues an operator's request. False if `requests_max` are already waiting.
  [[nodiscard]] bool enqueue(const snapshot_request& r);

  /// Both return the job that the caller must give to the snapshotter now, if any. An operator's
  /// request keeps no entries for absent members.
  [[nodiscard]] std::optional<actors::compact_job> start_if_requested();
  [[nodiscard]] std::optional<actors::compact_job> start_if_long();
  /// True if the caller must wake the node's replicas, because the logs exceed the node's limit
  /// and the long ones may be idle. For one caller per second.
  [[nodiscard]] bool start_sweep(clock::time_point now);
  /// Whether the latest job only flushed the state.
  [[nodiscard]] bool was_flush() const { return was_flush_; }
  /// Responds to the requests that this compaction served. The log has grown since the job measured
  /// anything, so its size is read here: that in the store, plus `unwritten_bytes`.
  void finished(const actors::log_compacted& outcome, std::uint64_t unwritten_bytes);

 private:
  /// What this replica remembers of a member that was missing entries.
  struct absence {
    clock::time_point seen_at = clock::time_point::min();
    /// Entries that it needs are gone, so no more are kept for it. This holds for as long as its
    /// link's `changed_at` has this value.
    std::optional<std::uint64_t> given_up_at{};
  };

  [[nodiscard]] std::vector<member_lag> lagging_members();
  [[nodiscard]] std::optional<member_lag> known_lag(const raft::progress_status& follower,
                                                    bool is_connected);
  [[nodiscard]] bool is_flush_due() const;
  [[nodiscard]] actors::compact_job start(raft::log_index limit,
                                          const std::vector<member_lag>& members);
  /// Updates this log's part of the node's total.
  void resize(std::uint64_t log_bytes, std::uint64_t weight);
  void set_kept_for(std::optional<lag_cause> cause);

  const replica_parts& replica_;
  bool is_running_ = false;
  bool was_flush_ = false;
  /// They need the next compaction: a running one may have started before the latest entry.
  std::vector<snapshot_request> waiting_;
  std::vector<snapshot_request> served_;  ///< by the running compaction

  std::shared_ptr<log_total> total_;
  std::uint64_t log_bytes_ = 0;  ///< approximate size on disk
  std::uint64_t weight_ = 0;
  std::uint64_t kept_weight_ = 0;
  std::uint64_t transfer_weight_ = 0;

  std::optional<std::uint64_t> state_bytes_;  ///< as of the last job
  raft::log_index flushed_to_;                ///< the applied index when the last job started
  std::uint64_t unflushed_bytes_ = 0;         ///< appended since then

  std::map<raft::node_id, raft::log_index> transfers_;  ///< until the follower has caught up
  std::map<raft::node_id, absence> absences_;
};

}  // namespace troupe::groups
