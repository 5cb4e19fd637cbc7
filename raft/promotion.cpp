#include "raft/promotion.hpp"

#include <algorithm>

namespace troupe::raft {

namespace {

bool has_caught_up(const progress_status& p, log_index commit, std::uint64_t lag_max) {
  return p.learner && p.recently_active && p.state == progress_state::replicate &&
         !p.match.is_none() && p.match + lag_max >= commit;
}

/// A majority that needs an unreachable voter cannot commit.
bool could_decide(const core_status& leader, const configuration& peers) {
  votes present;
  for (const auto& p : leader.progress) {
    present.record(p.id, p.recently_active);
  }
  return present.result(peers) == vote_result::won;
}

}  // namespace

node_id next_to_vote(const core_status& leader, std::span<const node_id> wanted,
                     std::uint64_t lag_max) {
  const bool may_change = leader.soft.role == role::leader && leader.peers_committed &&
                          leader.peers_applied && !leader.peers.is_joint() &&
                          leader.transferee.is_none();
  if (!may_change) {
    return {};
  }
  for (const auto& p : leader.progress) {
    const bool is_wanted = std::find(wanted.begin(), wanted.end(), p.id) != wanted.end();
    if (!is_wanted || !has_caught_up(p, leader.commit, lag_max)) {
      continue;
    }
    const configuration_change promotion{.transition = joint_transition::automatic,
                                         .changes = {{change_kind::add_voter, p.id}},
                                         .context = {}};
    if (could_decide(leader, *next_configuration(leader.peers, promotion))) {
      return p.id;
    }
  }
  return {};
}

}  // namespace troupe::raft
