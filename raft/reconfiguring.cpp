// Membership changes, and configurations coming into force (Thesis §4).
#include <algorithm>
#include <utility>

#include "raft/core.hpp"

namespace troupe::raft {

std::optional<refusal> core::refuse_change(const configuration_change& change,
                                           std::optional<term> expected) const {
  if (auto refused = refuse_proposal(expected)) {
    return refused;
  }
  const auto& l = std::get<leader_state>(role_);
  // Thesis §4.1, corrected in 2015: without the first condition two leaders, each unaware of the
  // other's uncommitted change, could decide by majorities that do not meet.
  if (!l.has_committed || configurations_.latest_index() > log_.commit()) {
    return refuse(refusal_code::change_pending);
  }
  for (const auto& c : change.changes) {
    const bool is_promotion = c.kind == change_kind::add_voter && peers().is_learner(c.id);
    if (!is_promotion || c.id == options_.self) {
      continue;
    }
    // Thesis §4.2.1: a voter that lags far behind could hold up every commit; in a short log, one
    // that never answered does.
    const log_index match = match_of(l, c.id);
    if (match.is_none() || match + options_.promotion_lag_max < log_.commit()) {
      return refuse(refusal_code::not_caught_up);
    }
  }
  return std::nullopt;
}

expected<proposed, refusal> core::propose_configuration(const configuration_change& change,
                                                        std::optional<term> expected) {
  if (auto refused = refuse_change(change, expected)) {
    return unexpected{std::move(*refused)};
  }
  auto target = next_configuration(peers(), change);
  if (!target) {
    auto invalid = refuse(refusal_code::invalid_change);
    invalid.why = target.error();
    return unexpected{std::move(invalid)};
  }
  disturb();
  append_own(entry_type::configuration, change.context, std::move(*target));
  broadcast_append(*leading());
  return proposed{.term = hard_.term, .first = log_.last(), .last = log_.last()};
}

// Earlier responses prove nothing: a quiesced group has had none for a long time, a new leader none
// at all, and a node may have gone down since its last one.
member_poll core::poll_members() {
  if (auto* l = leading()) {
    disturb();
    broadcast_heartbeat(*l, reads_.newest());
  }
  return {.number = ++polls_, .ends_at_ticks = now_ + options_.election_timeout_ticks};
}

majority_check core::check_poll(const member_poll& poll, const configuration& target) const {
  std::vector<node_id> responding{options_.self};
  if (const auto* l = std::get_if<leader_state>(&role_)) {
    for (const auto& p : l->followers) {
      // One that has acknowledged no entry may be unable to vote: see vote_guard.hpp.
      if (!p.match().is_none() && p.answered_poll >= poll.number) {
        responding.push_back(p.id);
      }
    }
  }
  auto check = check_majority(peers(), target, responding);
  // A group quiesces only after every connected member has responded.
  if (check.result == vote_result::lost && now_ < poll.ends_at_ticks && !is_quiesced_) {
    check.result = vote_result::pending;
  }
  return check;
}

// Thesis §4.3: once the joint configuration is committed, the one that follows it may be proposed.
void core::leave_joint_phase(leader_state& l) {
  const bool is_due = peers().is_joint() && peers().auto_leave && l.has_committed &&
                      configurations_.latest_index() <= log_.commit();
  if (is_due && l.transferee.is_none()) {
    append_own(entry_type::configuration, {}, leave_joint(peers()));
    broadcast_append(l);
  }
}

void core::configuration_changed() {
  auto* l = leading();
  if (l == nullptr) {
    return;
  }
  std::vector<progress> followers;
  for (const node_id id : peers().members()) {
    if (id == options_.self) {
      continue;
    }
    if (auto* known = find(*l, id)) {
      followers.push_back(std::move(*known));
    } else {
      followers.emplace_back(id, std::max(log_.last(), log_index{1}), flight());
      // It had no chance to answer yet: that must not count against the leader.
      followers.back().heard(now_);
    }
    followers.back().is_learner = !peers().is_voter(id);
  }
  l->followers = std::move(followers);
  if (!l->transferee.is_none() && !peers().is_voter(l->transferee)) {
    abort_transfer(*l);
  }
  // Whose answer a read round lacked may be gone, and nobody else answers a round twice.
  confirm_reads(*l);
}

}  // namespace troupe::raft
