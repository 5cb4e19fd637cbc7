// What a member does when it hears of no leader because the group goes on without it.

#include "actors/logging.hpp"
#include "groups/member/member.hpp"

namespace troupe::groups {

/// Whoever is being added receives old configurations first, which do not have it. When it loses
/// its leader meanwhile, another one will be heard soon.
bool member::may_be_joining() const {
  return leaderless_since_ && standing_ == standing::belongs &&
         !core_->peers().contains(node_.facts->self);
}

clock::time_point member::may_join_until() const {
  const auto& facts = *node_.facts;
  return *leaderless_since_ + 2 * facts.election_timeout_ticks * facts.tick;
}

void member::judge_standing(clock::time_point now) {
  const auto before = standing_;
  if (!core_->soft().leader.is_none()) {
    leaderless_since_.reset();
    standing_ = standing::belongs;
  } else {
    if (!leaderless_since_) leaderless_since_ = now;
    if (may_be_joining() && now < may_join_until()) return;
    const auto known = core_->status();
    const auto said = node_.facts->nodes->rejecting_peers();
    if (!known.peers_committed &&
        !is_said_by_most(known.peers, known.self, said, rejection_reason::not_member)) {
      // Before its removal is committed a member may still be needed. Whoever leads then need not
      // tell it: it hears that from those who have applied it.
      leaderless_since_ = now;
      return;
    }
    standing_ = standing_of(known.self, known.peers, said);
  }
  if (standing_ != before) tell_of_standing(before);
}

void member::tell_of_standing(standing before) {
  const auto& group = spec_.name;
  if (const auto entry = node_.groups->find(spec_.id)) {
    entry->set_takes_part(standing_ == standing::belongs);
  }
  switch (standing_) {
    case standing::belongs:
      return actors::log_info("group {}: this node is a member{}", group,
                              before == standing::removed ? " again" : "");
    case standing::waits:
      return actors::log_info("group {}: this node is waiting to be added", group);
    case standing::removed:
      return actors::log_warning("group {}: this node was removed from the group", group);
    case standing::lost_its_data:
      return node_.fatal("a majority of the other voters reject this node: node " +
                         to_string(node_.facts->self) +
                         " was a member with different data; remove it from the groups and add it "
                         "again: troupectl member replace " +
                         to_string(node_.facts->self));
  }
}

/// Another node can do what is asked here: nobody has to wait for that.
error member::not_a_member() const {
  return {error_code::no_leader,
          "this node is not a member of group '" + spec_.name + "': use another node",
          {}};
}

void member::refuse_collected() {
  for (auto& r : std::exchange(proposals_, {})) r.done->answer(raft::unexpected(not_a_member()));
  for (auto& q : std::exchange(queries_, {})) q.done->answer(raft::unexpected(not_a_member()));
}

}  // namespace troupe::groups
