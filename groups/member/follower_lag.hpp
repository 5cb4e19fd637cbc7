// follower_lag: reports, once per episode, a follower that stays far behind the leader, and again
// when it has caught up. Independent of the core and of logging.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "actors/result.hpp"
#include "groups/member/leadership_story.hpp"
#include "raft/core.hpp"

namespace troupe::groups {

class follower_lag {
 public:
  using time_point = actors::clock::time_point;

  /// Fewer entries than this are normally in flight.
  static constexpr std::uint64_t entries_min = 1'024;
  static constexpr std::chrono::seconds patience{10};
  static constexpr std::chrono::seconds pause{2};

  [[nodiscard]] bool is_due(time_point now) const { return now >= next_look_; }
  /// For a leader. `status` has each follower's progress.
  std::vector<story_line> look(const raft::core_status& status, time_point now);
  /// This node is no longer the leader.
  void forget() { behind_.clear(); }

 private:
  struct lag {
    time_point since;
    bool is_logged = false;
  };
  std::map<raft::node_id, lag> behind_;
  time_point next_look_{};
};

}  // namespace troupe::groups
