#include "groups/member/leadership_story.hpp"

#include <chrono>
#include <utility>

#include "raft/rescue.hpp"

namespace troupe::groups {
namespace {

std::string milliseconds_between(actors::clock::time_point since, actors::clock::time_point now) {
  return std::to_string((now - since) / std::chrono::milliseconds{1}) + " ms";
}

}  // namespace

std::string listed(const std::vector<raft::node_id>& nodes) {
  std::string all = nodes.size() == 1 ? "node " : "nodes ";
  for (const auto node : nodes) {
    if (node != nodes.front()) all += ", ";
    all += to_string(node);
  }
  return all;
}

story_line leadership_story::lost_by_us(const raft::soft_state& before,
                                        const raft::soft_state& now_is, bool votes) {
  const auto term = to_string(before.term);
  if (std::exchange(hands_over_, false)) {
    return {false, "this node transferred leadership in term " + term};
  }
  if (!votes) return {false, "this node stepped down because it is no longer a voter"};
  auto why = "term " + to_string(now_is.term) + " has begun";
  if (now_is.term == before.term) why = "quorum lost, most members do not respond";
  if (!now_is.leader.is_none()) why += ", node " + to_string(now_is.leader) + " leads";
  return {true, "leadership lost in term " + term + ": " + why};
}

std::optional<story_line> leadership_story::found(const raft::soft_state& now_is, time_point now) {
  const auto since = std::exchange(without_since_, std::nullopt);
  is_outage_logged_ = false;
  const bool is_worth_it = std::exchange(is_loss_logged_, false);
  const bool is_us = now_is.leader == self_;
  if (!is_us && !is_worth_it) return std::nullopt;
  auto text = is_us ? std::string("this node") : "node " + to_string(now_is.leader);
  text += " leads in term " + to_string(now_is.term);
  if (is_worth_it && since) {
    text += ", after " + milliseconds_between(*since, now) + " without a leader";
  }
  return story_line{false, text};
}

std::optional<story_line> leadership_story::changed(const raft::soft_state& now_is, bool votes,
                                                    bool is_gone, time_point now) {
  const auto before = std::exchange(was_, now_is);
  const bool has_leader = !now_is.leader.is_none();
  if (!has_leader && !without_since_) without_since_ = now;
  if (before.leader == self_ && now_is.leader != self_) {
    auto line = lost_by_us(before, now_is, votes);
    is_loss_logged_ = line.is_warning && !has_leader;
    return line;
  }
  const bool is_change = now_is.leader != before.leader || now_is.term != before.term;
  if (has_leader) return is_change ? found(now_is, now) : std::nullopt;
  if (before.leader.is_none() || !is_gone) return std::nullopt;
  is_loss_logged_ = true;
  return story_line{true, "no leader: node " + to_string(before.leader) + ", which led in term " +
                              to_string(before.term) + ", is gone"};
}

story_line leadership_story::still_without(const raft::configuration& peers,
                                           const std::vector<raft::node_id>& unreachable,
                                           time_point now) {
  is_outage_logged_ = is_loss_logged_ = true;
  auto text = "no leader for " + milliseconds_between(without_since_.value_or(now), now);
  if (!unreachable.empty()) {
    text += raft::has_quorum_without(peers, unreachable) ? ": " : ", quorum lost: ";
    text +=
        listed(unreachable) + (unreachable.size() == 1 ? " is unreachable" : " are unreachable");
  }
  return {true, text};
}

}  // namespace troupe::groups
