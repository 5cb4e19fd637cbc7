// leadership_story: what the log tells of a group that loses its leader and finds one, a line for
// each turn of the story. Decides by what it is told; knows neither the core nor the log.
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

  /// Whether this node, which leads, gives leadership away: its end is no loss then.
  void hands_over(bool does) { hands_over_ = does; }
  /// What has changed. `votes`: this node takes part in elections; `is_gone`: the node of the one
  /// that led has ended its connection.
  std::optional<story_line> changed(const raft::soft_state& now_is, bool votes, bool is_gone,
                                    time_point now);
  /// Zero while a leader is known.
  [[nodiscard]] actors::clock::duration time_without(time_point now) const {
    return now - without_since_.value_or(now);
  }
  /// There has been no leader for longer than an election takes, and nobody has been told so.
  [[nodiscard]] bool is_long_without(time_point now) const {
    return !is_length_told_ && without_since_ && now - *without_since_ >= 2 * election_timeout_;
  }
  /// Then. `away`: the voters that are not connected.
  story_line still_without(const raft::configuration& peers, const std::vector<raft::node_id>& away,
                           time_point now);

 private:
  story_line lost_by_us(const raft::soft_state& before, const raft::soft_state& now_is, bool votes);
  std::optional<story_line> found(const raft::soft_state& now_is, time_point now);

  raft::node_id self_;
  actors::clock::duration election_timeout_;
  raft::soft_state was_;
  bool hands_over_ = false;
  std::optional<time_point> without_since_;  ///< none: there is a leader, or nothing is known yet
  bool is_loss_told_ = false;                ///< so its end is worth a line, too
  bool is_length_told_ = false;              ///< that it lasts
};

}  // namespace troupe::groups
