// replica_rescue: lets a group continue after an operator has declared its majority permanently
// lost. Raft cannot change members without a quorum, so the chosen survivor writes the new
// configuration into its own log (raft/rescue.hpp). Independent of how that survivor is chosen.
#pragma once

#include <optional>

#include "groups/member/cluster_agreement.hpp"
#include "groups/member/membership_changes.hpp"
#include "groups/member/membership_watch.hpp"
#include "groups/member/replica_parts.hpp"

namespace troupe::groups {

class replica_rescue {
 public:
  replica_rescue(const replica_parts& replica, const cluster_agreement& agreement,
                 const membership_watch& membership, membership_changes& changes)
      : replica_(replica), agreement_(agreement), membership_(membership), changes_(changes) {}

  void loaded(const raft::restored_state& state);
  void appended(const raft::entries& entries) {
    if (!entries.empty()) last_term_ = entries.back()->term;
  }

  /// Fills the request's view, and returns the write that rescues the group. Without one, the
  /// request has been completed: it only asked for the view, or it was rejected.
  [[nodiscard]] std::optional<raft::write> decide(const rescue_request& r);

 private:
  [[nodiscard]] rescue_view current_view() const;
  [[nodiscard]] bool has_moved_from(raft::node_id node) const;

  const replica_parts& replica_;
  const cluster_agreement& agreement_;
  const membership_watch& membership_;
  membership_changes& changes_;

  raft::term last_term_;  ///< of the last entry in the log; survivors are compared by it
};

}  // namespace troupe::groups
