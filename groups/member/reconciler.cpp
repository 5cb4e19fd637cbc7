#include "groups/member/reconciler.hpp"

#include <algorithm>
#include <utility>

namespace troupe::groups {
namespace {

/// A successor with a full disk or a faulty processor hands the leadership back. After this many
/// attempts the leader removes itself.
constexpr std::uint32_t hand_overs_max = 2;

/// A voter that stays and is up to date; none if there is no such.
raft::node_id staying_voter(const placement::group_record& group,
                            const placement::leader_view& view) {
  placement::node_list staying;
  for (const auto id : view.caught_up) {
    if (view.peers.is_voter(id) && group.desired.is_voter(id)) staying.push_back(id);
  }
  // The groups of a draining node do not all go to the same successor.
  return staying.empty() ? raft::node_id{} : staying[group.id.value() % staying.size()];
}

}  // namespace

void reconciler::rest() {
  next_look_ = clock::time_point::max();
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
  look_again(true);
  round_.reset();
  if (step.kind == step_kind::change_voters && !group.desired.is_voter(facts.self)) {
    if (std::exchange(handing_over_for_, group.generation) != group.generation) hand_overs_ = 0;
    const auto successor = staying_voter(group, view);
    if (!successor.is_none() && hand_overs_++ < hand_overs_max) return hand_over{successor};
  }
  return std::move(step.change);
}

}  // namespace troupe::groups
