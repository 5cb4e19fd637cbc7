// leadership_story: the log messages about a group losing and finding its leader, one per
// transition. Independent of the core and of logging.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "actors/result.hpp"
#include "raft/configuration.hpp"
#include "raft/output.hpp"

namespace troupe::groups {

struct story_line {
  bool is_warning = false;
  std::string text;
};

/// "node 2", "nodes 2, 3"
std::string listed(const std::vector<raft::node_id>& nodes);

class leadership_story {
 public:
  using time_point = actors::clock::time_point;

  leadership_story(raft::node_id self, actors::clock::duration election_timeout)
      : self_(self), election_timeout_(election_timeout) {}

  /// Whether this leader is transferring leadership, so that stepping down is not a loss.
  void hands_over(bool does) { hands_over_ = does; }
  /// The message for a state change. `votes`: this node is a voter; `is_gone`: the previous
  /// leader's connection has closed.
  std::optional<story_line> changed(const raft::soft_state& now_is, bool votes, bool is_gone,
                                    time_point now);
  /// Zero while a leader is known.
  [[nodiscard]] actors::clock::duration time_without(time_point now) const {
    return now - without_since_.value_or(now);
  }
  /// There has been no leader for longer than an election takes, and this is not yet logged.
  [[nodiscard]] bool is_long_without(time_point now) const {
    return !is_outage_logged_ && without_since_ && now - *without_since_ >= 2 * election_timeout_;
  }
  /// When that will be so, if no leader is found. The maximum if it is so already.
  [[nodiscard]] time_point long_without_at(time_point now) const {
    const auto at = without_since_ ? *without_since_ + 2 * election_timeout_ : now;
    return at > now ? at : time_point::max();
  }
  /// The message for that case. `unreachable`: the voters that are not connected.
  story_line still_without(const raft::configuration& peers,
                           const std::vector<raft::node_id>& unreachable, time_point now);

 private:
  story_line lost_by_us(const raft::soft_state& before, const raft::soft_state& now_is, bool votes);
  std::optional<story_line> found(const raft::soft_state& now_is, time_point now);

  raft::node_id self_;
  actors::clock::duration election_timeout_;
  raft::soft_state was_;
  bool hands_over_ = false;
  std::optional<time_point> without_since_;  ///< none: there is a leader, or no state yet
  bool is_loss_logged_ = false;              ///< so the recovery is logged too
  bool is_outage_logged_ = false;            ///< the long outage is logged
};

}  // namespace troupe::groups
