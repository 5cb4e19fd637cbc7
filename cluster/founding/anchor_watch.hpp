// anchor_watch: the cluster keeper's connection to the local replica of the anchor group (see
// founder.hpp). Polls its status and proposes founding entries. Independent of peers and storage.
#pragma once

#include <chrono>
#include <functional>
#include <optional>

#include "groups/messages.hpp"
#include "groups/tables/local_groups.hpp"

namespace troupe::groups {

class anchor_watch {
 public:
  [[nodiscard]] raft::group_id group() const { return group_; }
  /// Empty until the replica has been ready.
  [[nodiscard]] const std::optional<anchor_view>& view() const { return view_; }
  /// Whether groups are founded by entries in the anchor's log.

  void follow(raft::group_id anchor);

  /// Requests the status if `interval` has passed; `reply` is called on another thread. A request
  /// counts as lost after `timeout`. Returns the time of the next poll.
  clock::time_point poll(const local_groups& groups, clock::time_point now,
                         clock::duration interval, clock::duration timeout,
                         std::function<void(anchor_status)> reply);
  void poll_soon() { poll_at_ = {}; }
  /// `is_exempt`: the anchor is exempt from readiness, and so may not have caught up yet.
  void receive(const anchor_status& status, bool is_exempt);

  /// Does not repeat the same entry within `timeout`.
  void propose(const local_groups& groups, codec::founding_state entry, clock::time_point now,
               clock::duration timeout);
  [[nodiscard]] bool is_proposal_overdue(clock::time_point now) const {
    return now >= propose_again_at_;
  }

 private:
  raft::group_id group_;
  std::optional<anchor_view> view_;
  std::optional<clock::time_point> asked_at_;  ///< of the request in flight
  clock::time_point poll_at_;
  codec::founding_state proposed_;
  clock::time_point propose_again_at_ = clock::time_point::max();
};

}  // namespace troupe::groups
