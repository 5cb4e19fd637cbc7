#include "cluster/placement/reconcile.hpp"

#include <utility>

#include "raft/majority_check.hpp"

namespace troupe::placement {
namespace {

using raft::change_kind;

reconcile_step single_change(step_kind kind, change_kind change, node_id node) {
  return {kind, {raft::joint_transition::automatic, {{change, node}}, {}}};
}

/// One joint change (Thesis §4.3), so that the group never rests at an even number of voters or
/// with a majority in one zone.
reconcile_step change_voters(const raft::configuration& desired, const leader_view& leader) {
  raft::configuration_change change{raft::joint_transition::implicit, {}, {}};
  for (const node_id id : desired.voters) {
    if (leader.peers.is_voter(id)) continue;
    if (!has(leader.caught_up, id)) return {step_kind::wait_for_catch_up, {}};
    change.changes.push_back({change_kind::add_voter, id});
  }
  for (const node_id id : leader.peers.voters) {
    if (desired.is_voter(id)) continue;
    change.changes.push_back(
        {desired.is_learner(id) ? change_kind::add_learner : change_kind::remove, id});
  }
  const auto joint = raft::next_configuration(leader.peers, change);
  const auto check = raft::check_majority(leader.peers, *joint, leader.responding);
  if (check.result != raft::vote_result::won) return {step_kind::wait_for_majority, {}};
  return {step_kind::change_voters, std::move(change)};
}

}  // namespace

reconcile_step reconcile(const group_record& group, const leader_view& leader) {
  const auto& desired = group.desired;
  if (leader.peers.is_joint() || !leader.is_committed) return {step_kind::wait_for_commit, {}};
  // An older placement could bring back a node that has already deleted its replica.
  if (group.generation < leader.recorded) return {step_kind::wait_for_directory, {}};

  for (const node_id id : leader.peers.learners) {
    if (!desired.contains(id)) {
      return single_change(step_kind::remove_learner, change_kind::remove, id);
    }
  }
  for (const node_id id : desired.members()) {
    if (!leader.peers.contains(id)) {
      return single_change(step_kind::add_learner, change_kind::add_learner, id);
    }
  }
  if (leader.peers.voters != desired.voters) return change_voters(desired, leader);

  // Without this entry, a later leader with a stale directory could still act on an older one.
  if (leader.recorded < group.generation) {
    return single_change(step_kind::record_generation, change_kind::update, desired.voters.front());
  }
  return {group.is_converged ? step_kind::done : step_kind::report_converged, {}};
}

}  // namespace troupe::placement
