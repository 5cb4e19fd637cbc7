// leader_changes: measures the pause of each change of leader, for the node's history. Independent
// of the core and of how changes are shown.
#pragma once

#include <chrono>
#include <optional>
#include <variant>

#include "groups/tables/node_history.hpp"
#include "raft/message.hpp"
#include "raft/status.hpp"

namespace troupe::groups {

/// A pause starts at the replica's last contact in the former leader's term. The time at which the
/// replica gave that leader up would omit the election timeout, which is most of the pause if the
/// leader hangs or is partitioned. A quiesced replica notices even later, so for it the node's
/// contact with the leader's node counts.
class leader_pause_timer {
 public:
  using time_point = node_history::time_point;

  leader_pause_timer(raft::node_id self, std::chrono::milliseconds heartbeat)
      : self_(self), heartbeat_(heartbeat) {}

  void received(const raft::message& m, time_point now) {
    if (std::holds_alternative<raft::timeout_now>(m.body)) offered_term_ = next(m.term);
    if (has_leader_ && m.term == term_ && (m.from == leader_ || leader_ == self_)) {
      last_message_ = last_contact_ = now;
    }
  }
  /// The group has been quiesced until now, so the absence of messages was no pause.
  void was_dormant(time_point now) {
    if (has_leader_) last_contact_ = now;
  }
  /// The change that this state completes, without the group's name, id and voters.
  std::optional<leader_change> changed(const raft::soft_state& soft, const node_history& history,
                                       time_point now);

 private:
  raft::node_id self_;
  std::chrono::milliseconds heartbeat_;
  raft::node_id leader_;  ///< kept while the group has none, as is its term
  raft::term term_;
  raft::term offered_term_;  ///< a leader has asked this replica to lead in it
  time_point last_message_;
  time_point last_contact_;  ///< that, or the end of a later quiescence
  bool has_leader_ = false;
};

}  // namespace troupe::groups
