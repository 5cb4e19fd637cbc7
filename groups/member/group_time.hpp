// group_time: for a processor that is `timed`, gives the leader the cluster time for each command,
// and appends an expiry when the processor's next deadline has come. It sets no timer of its own,
// so an idle group stays quiescent. Independent of how cluster time is found.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "groups/member/replica_parts.hpp"

namespace troupe::groups {

class group_time {
 public:
  explicit group_time(replica_parts& replica) : replica_(replica) {}
  ~group_time();
  group_time(const group_time&) = delete;
  group_time& operator=(const group_time&) = delete;

  /// The time to stamp commands with; 0 unless this is the leader of a timed group. None while
  /// cluster time is unknown: try again shortly.
  [[nodiscard]] std::optional<std::uint64_t> for_commands();
  void applied(const actors::applied& batch);
  /// Call it in each flush, before the core's output is taken. It appends an expiry only after
  /// `prepare` has returned true.
  void update(const std::function<bool()>& prepare);
  /// The replica no longer leads.
  void forget();

 private:
  /// False unless the processor is timed. The node's clock may be used only after it was true.
  bool follow_voters();
  void wake_at(std::uint64_t time_ms);

  replica_parts& replica_;
  std::vector<raft::node_id> voters_;  ///< that it follows; empty until it has subscribed
  std::uint64_t due_ms_ = 0;  ///< 0: nothing is due
  raft::log_index expiry_;    ///< the last that was appended; deadlines from before it are outdated
};

}  // namespace troupe::groups
