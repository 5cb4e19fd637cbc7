// group_time: for a processor that is `timed`, has the leader stamp each command with cluster time,
// and append an expiry when the processor's next deadline has come. It sets no timer of its own, so
// an idle group stays quiescent. Independent of how cluster time is found.
#pragma once

#include <cstdint>
#include <vector>

#include "groups/member/replica_parts.hpp"

namespace troupe::groups {

class group_time {
 public:
  explicit group_time(replica_parts& replica) : replica_(replica) {}
  ~group_time();
  group_time(const group_time&) = delete;
  group_time& operator=(const group_time&) = delete;

  /// Does nothing unless this is the leader of a timed group. Otherwise it stamps the commands and
  /// changes their `type`. False while cluster time is unknown: try again shortly.
  [[nodiscard]] bool stamp(std::vector<raft::bytes>& commands, raft::entry_type& type);
  void applied(const actors::applied& batch);
  /// Call it in each flush, before the core's output is taken.
  void update();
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
