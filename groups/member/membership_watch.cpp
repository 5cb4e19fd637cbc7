#include "groups/member/membership_watch.hpp"

namespace troupe::groups {

std::optional<clock::time_point> membership_watch::joining_until(const raft::core& core,
                                                                 const node_facts& facts) const {
  if (!leaderless_since_ || !is_member() || core.peers().contains(facts.self)) return std::nullopt;
  return *leaderless_since_ + 2 * facts.election_timeout_ticks * facts.tick;
}

void membership_watch::update(const raft::core& core, const node_facts& facts,
                              bool heeds_rejections, clock::time_point now) {
  if (!core.soft().leader.is_none()) {
    leaderless_since_.reset();
    status_ = standing::belongs;
    return;
  }
  if (!leaderless_since_) leaderless_since_ = now;
  if (const auto until = joining_until(core, facts); until && now < *until) return;
  const auto known = core.status();
  auto rejections = facts.nodes->rejecting_peers();
  if (!heeds_rejections) rejections.clear();
  if (!known.peers_committed &&
      !is_said_by_most(known.peers, known.self, rejections, rejection_reason::not_member)) {
    // A member may still be needed until its removal is committed. The leader need not notify it
    // then: it learns of the removal from the nodes that have applied it.
    leaderless_since_ = now;
    return;
  }
  status_ = standing_of(known.self, known.peers, rejections);
}

}  // namespace troupe::groups
