#include "groups/member/membership_watch.hpp"

#include "actors/logging.hpp"

namespace troupe::groups {

void membership_watch::started() {
  fenced_by_ = replica_.facts().nodes->fenced_by();
  if (is_fenced()) status_ = standing::removed;
}

bool membership_watch::is_outdated() const {
  return replica_.core && fenced_by_ != replica_.facts().nodes->fenced_by();
}

error membership_watch::rejection() const {
  if (is_fenced()) {
    return {error_code::no_leader, why_fenced(replica_.facts().self, fenced_by_), {}};
  }
  return {error_code::no_leader,
          "this node is not a member of group '" + replica_.spec.name + "': use another node",
          {}};
}

std::optional<clock::time_point> membership_watch::joining_until() const {
  const auto& facts = replica_.facts();
  if (!leaderless_since_ || !is_member() || replica_.core->peers().contains(facts.self)) {
    return std::nullopt;
  }
  return *leaderless_since_ + 2 * facts.election_timeout();
}

void membership_watch::update(bool may_move, clock::time_point now) {
  const auto before = status_;
  judge(!may_move, now);
  if (status_ == before) return;
  if (const auto entry = replica_.node.groups->find(replica_.spec.id)) {
    entry->set_takes_part(is_member());
  }
  log_change(before, may_move);
}

void membership_watch::judge(bool heeds_rejections, clock::time_point now) {
  const auto& core = *replica_.core;
  if (!core.soft().leader.is_none()) {
    leaderless_since_.reset();
    status_ = standing::belongs;
    return;
  }
  if (!leaderless_since_) leaderless_since_ = now;
  if (const auto until = joining_until(); until && now < *until) return;
  const auto known = core.status();
  auto rejections = replica_.facts().nodes->rejecting_peers();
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

void membership_watch::log_change(standing before, bool may_move) const {
  const auto& group = replica_.spec.name;
  const auto self = to_string(replica_.facts().self);
  const auto routine = replica_.spec.routine();
  switch (status_) {
    case standing::belongs:
      return actors::log_as(routine, "group {}: this node is a member{}", group,
                            before == standing::removed ? " again" : "");
    case standing::waits:
      return actors::log_as(routine, "group {}: this node is waiting to be added", group);
    case standing::removed:
      if (may_move) return actors::log_as(routine, "group {}: this replica has moved", group);
      return actors::log_warning("group {}: this node was removed from the group", group);
    case standing::lost_its_data:
      return replica_.node.fatal(
          "a majority of the other voters reject this node: node " + self +
          " was a member with different data; remove it from the groups and add it again: "
          "troupectl member replace " +
          self);
  }
}

}  // namespace troupe::groups
