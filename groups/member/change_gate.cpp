#include "groups/member/change_gate.hpp"

#include <algorithm>
#include <utility>

namespace troupe::groups {

bool change_gate::admit(raft::core& core, const raft::configuration_change& change,
                        change_request& r) {
  auto target = raft::next_configuration(core.peers(), change);
  // The core's own rejections come first: they say whether a retry can help.
  if (!target || core.refuse_change(change)) return true;
  if (is_confirmed_ && *target == of_held_.target) return true;
  if (raft::check_majority(core.peers(), *target, {}).result == raft::vote_result::won) return true;
  if (held_) {
    r.done->fail(error_code::change_pending, "another membership change is being checked");
    return false;
  }
  held_ = std::move(r);
  of_held_ = {.target = std::move(*target), .poll = core.poll_members()};
  return false;
}

void change_gate::resume(const raft::core& core, const std::string& group, clock::time_point now,
                         const std::function<void(change_request&&)>& retry) {
  if (!held_) return;
  const bool leads = core.soft().role == raft::role::leader;
  const auto check = core.check_poll(of_held_.poll, of_held_.target);
  const bool has_majority = check.result == raft::vote_result::won;
  const bool is_pending = leads && check.result == raft::vote_result::pending;
  if (is_pending && now < held_->deadline) return;
  auto request = std::move(*held_);
  held_.reset();
  if (leads && !has_majority) {
    request.done->fail(error_code::refused, "group '" + group + "': " + describe(check));
    return;
  }
  is_confirmed_ = leads;
  retry(std::move(request));
  is_confirmed_ = false;
}

bool change_gate::may_promote(raft::core& core, raft::node_id learner) {
  auto target = raft::next_configuration(
      core.peers(), {.transition = raft::joint_transition::automatic,
                     .changes = {{.kind = raft::change_kind::add_voter, .id = learner}},
                     .context = {}});
  if (!target || held_) {
    promotion_.reset();
    return false;
  }
  if (!promotion_ || promotion_->target != *target) {
    promotion_ = polled{.target = *target, .poll = core.poll_members()};
  }
  const auto result = core.check_poll(promotion_->poll, promotion_->target).result;
  if (result != raft::vote_result::pending) promotion_.reset();
  return result == raft::vote_result::won;
}

std::string promotion_obstacle(const raft::core_status& leader,
                               const codec::membership_request& wanted) {
  for (const auto& p : leader.progress) {
    const bool is_promoted = std::ranges::any_of(wanted.changes, [&](const auto& c) {
      return c.id == p.id && c.kind == raft::change_kind::add_voter;
    });
    if (is_promoted && p.learner && p.match.is_none()) {
      return "node " + to_string(p.id) +
             " has not acknowledged any entry yet: it is starting, down, unreachable or rejected";
    }
  }
  return "the learner is too far behind to become a voter; try again later";
}

}  // namespace troupe::groups
