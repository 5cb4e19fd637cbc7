// change_gate: holds a membership change at the leader until a majority of the resulting voters has
// responded (raft/majority_check.hpp), and rejects it otherwise. Independent of addresses and of
// how a change is proposed.
//
// Holds one request, at most until its deadline; a second one fails with change_pending.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "groups/messages.hpp"
#include "raft/core.hpp"

namespace troupe::groups {

class change_gate {
 public:
  /// True if the caller should pass `change` to the core now. Otherwise the gate has taken `r`.
  bool admit(raft::core& core, const raft::configuration_change& change, change_request& r);
  /// If so, resume() has to be called at every tick.
  [[nodiscard]] bool is_holding() const { return held_.has_value(); }
  /// After every input. Rejects the held request, or passes it to `retry`, which calls admit().
  void resume(const raft::core& core, const std::string& group, clock::time_point now,
              const std::function<void(change_request&&)>& retry);
  /// The same rule for automatic promotions. Call it repeatedly with the learner that is due, or
  /// with none.
  bool may_promote(raft::core& core, raft::node_id learner);

 private:
  struct polled {
    raft::configuration target;
    raft::member_poll poll;
  };

  std::optional<change_request> held_;
  polled of_held_;
  bool is_confirmed_ = false;  ///< only during `retry`
  std::optional<polled> promotion_;
};

/// Why the leader rejected the promotion of a learner with not_caught_up.
std::string promotion_obstacle(const raft::core_status& leader,
                               const codec::membership_request& wanted);

}  // namespace troupe::groups
