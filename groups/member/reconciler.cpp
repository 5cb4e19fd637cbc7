#include "groups/member/reconciler.hpp"

#include <algorithm>
#include <utility>

namespace troupe::groups {

void reconciler::rest_until(clock::time_point time) {
  next_look_ = time;
  round_.reset();
}

placement::leader_view reconciler::view_of(const raft::core& core,
                                           const raft::core_status& status) const {
  placement::leader_view view;
  view.peers = status.peers;
  // Once the entry is applied, committed() has been called for it.
  view.is_committed = status.peers_applied && !core.refuse_change({});
  view.recorded = recorded_;
  view.configured = {.term = status.soft.term, .index = status.commit};
  if (!round_) return view;
  for (const auto& p : status.progress) {
    const auto alone = raft::make_configuration({p.id});
    if (core.check_poll(round_->poll, alone).result != raft::vote_result::won) continue;
    view.responding.push_back(p.id);
    if (p.match >= round_->commit) view.caught_up.push_back(p.id);
  }
  return view;
}

reconciler::action reconciler::decide(raft::core& core, const placement::group_record& group,
                                      const node_facts& facts, clock::time_point now) {
  using placement::step_kind;
  const auto election_timeout = facts.election_timeout_ticks * facts.tick;
  if (round_ && now >= round_->ends) round_.reset();
  const auto view = view_of(core, core.status());
  auto step = placement::reconcile(group, view);
  const auto look_again = [&](bool has_acted) {
    pause_ = std::clamp<clock::duration>(has_acted ? clock::duration{} : 2 * pause_, facts.tick,
                                         facts.heartbeat_ticks * facts.tick);
    next_look_ = now + pause_;
  };

  switch (step.kind) {
    case step_kind::done:
    case step_kind::wait_for_directory:
      rest();
      return {};
    case step_kind::wait_for_commit:
      look_again(false);
      return {};
    case step_kind::add_learner:
      if (facts.nodes->contains(step.change.changes.front().id)) break;
      look_again(false);  // its address is not known yet
      return {};
    case step_kind::wait_for_catch_up:
    case step_kind::wait_for_majority:
      look_again(!round_);
      if (!round_) round_ = {core.poll_members(), core.commit(), now + election_timeout};
      return {};
    case step_kind::report_converged:
      next_look_ = now + election_timeout;
      return placement::report_converged{group.id, group.generation, view.configured};
    default:
      break;
  }
  const bool leaves = step.kind == step_kind::change_voters && !group.desired.is_voter(facts.self);
  auto next = leaves ? prepare_leaving(group, view, std::move(step.change), facts, now)
                     : action(std::move(step.change));
  const bool acts = !std::holds_alternative<std::monostate>(next);
  look_again(acts);
  if (acts) round_.reset();
  return next;
}

/// A leader never removes itself. So it learns the outcome of every write that it accepted, and a
/// replica that could apply the whole log remains after each change.
reconciler::action reconciler::prepare_leaving(const placement::group_record& group,
                                               const placement::leader_view& view,
                                               raft::configuration_change change,
                                               const node_facts& facts, clock::time_point now) {
  auto successors = view.caught_up;
  std::erase_if(successors, [&](raft::node_id id) {
    return !view.peers.is_voter(id) || !group.desired.is_voter(id);
  });
  if (successors.empty()) {
    std::erase_if(change.changes, [&](const auto& c) { return c.id == facts.self; });
    return change.changes.empty() ? action{} : std::move(change);
  }
  if (now < next_hand_over_) return {};
  // A successor with a full disk or a faulty processor hands the leadership back.
  next_hand_over_ = now + 2 * facts.election_timeout_ticks * facts.tick;
  // The groups of a draining node do not all go to the same successor.
  return hand_over{successors[(group.id.value() + hand_overs_++) % successors.size()]};
}

}  // namespace troupe::groups
