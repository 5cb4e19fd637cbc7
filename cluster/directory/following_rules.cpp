#include "cluster/directory/following_rules.hpp"

#include <algorithm>
#include <utility>

#include "cluster/placement/reconcile.hpp"
#include "raft/rescue.hpp"

namespace troupe::groups {
namespace {

raft::configuration with_voters(placement::node_list voters, placement::node_list members) {
  std::erase_if(members, [&](raft::node_id id) { return placement::has(voters, id); });
  return raft::make_configuration(std::move(voters), std::move(members));
}

}  // namespace

const placement::node_list& followed_voters(const raft::configuration& reference) {
  return reference.is_joint() && !reference.auto_leave ? reference.outgoing : reference.voters;
}

raft::configuration followed_members(const raft::configuration& reference,
                                     const placement::node_list& nodes_of_groups,
                                     const placement::node_list& announced) {
  auto members = reference.members();
  members.insert(members.end(), nodes_of_groups.begin(), nodes_of_groups.end());
  const auto is_member = [&](raft::node_id id) { return reference.contains(id); };
  const bool is_heeded = !announced.empty() && std::ranges::all_of(announced, is_member);
  return with_voters(is_heeded ? announced : followed_voters(reference), std::move(members));
}

raft::configuration keeping_voters(const raft::configuration& followed,
                                   const raft::configuration& reference,
                                   const raft::configuration& of_directory) {
  auto voters = followed.voters;
  for (const auto id : of_directory.voters) {
    if (reference.contains(id)) voters.push_back(id);
  }
  return with_voters(raft::make_configuration(std::move(voters)).voters, followed.members());
}

bool may_change_voters(const placement::node_list& from, const placement::node_list& to,
                       const raft::configuration& of_directory,
                       const placement::node_list& unreachable) {
  using placement::has;
  // A node may have died since the leader polled the members.
  if (!raft::has_quorum_without(raft::make_configuration(to), unreachable)) return false;
  if (of_directory.voters.empty()) return false;  // not loaded yet
  if (!raft::has_quorum_without(of_directory, unreachable)) return true;
  const auto awaits_promotion = [&](raft::node_id id) {
    return !has(from, id) && !of_directory.is_voter(id) && !has(unreachable, id);
  };
  const auto awaits_demotion = [&](raft::node_id id) {
    return !has(to, id) && of_directory.is_voter(id);
  };
  return !of_directory.is_joint() && std::ranges::none_of(to, awaits_promotion) &&
         std::ranges::none_of(from, awaits_demotion);
}

std::optional<raft::configuration> members_to_record(const placement::directory& state,
                                                     raft::group_id reference,
                                                     const raft::configuration& peers) {
  // A shard cannot follow itself, so a cluster without another group has no members to record.
  const auto* record = placement::lookup(state.groups, reference);
  if (record == nullptr || record->is_placed()) {
    const auto is_plain = [](const auto& group) {
      return !group.second.is_placed() && group.first != placement::directory_group;
    };
    if (!state.has_members() || std::ranges::any_of(state.groups, is_plain)) return std::nullopt;
    return raft::configuration{};
  }
  // A restore leaves one voter for a while. The groups that it does not replace must keep theirs.
  // An operator who demotes voters one by one passes through two.
  const auto is_member = [&](raft::node_id id) { return peers.contains(id); };
  if (peers.voters.size() == 1 && state.members.voters.size() > 2 &&
      std::ranges::all_of(state.members.voters, is_member)) {
    return std::nullopt;
  }
  const auto is_unknown = [&](raft::node_id id) { return !state.nodes.contains(id); };
  auto wanted = followed_members(peers, {});
  std::erase_if(wanted.learners, is_unknown);
  if (state.mode != placement::placement_mode::disabled || wanted.voters.empty() ||
      std::ranges::any_of(wanted.voters, is_unknown) || wanted == state.members) {
    return std::nullopt;
  }
  return wanted;
}

following_step next_following_step(const raft::configuration& wanted,
                                   const raft::core_status& leader,
                                   const placement::node_list& connected, std::uint64_t lag_max) {
  // A node that is down cannot catch up, and must not hold up the removal of others.
  auto voters = wanted.voters;
  std::erase_if(voters, [&](raft::node_id id) {
    return !leader.peers.is_voter(id) && !placement::has(connected, id);
  });
  if (voters.empty()) return {.is_done = true};
  placement::group_record goal;
  goal.desired = with_voters(std::move(voters), wanted.members());
  goal.is_converged = true;

  placement::leader_view view;
  view.peers = leader.peers;
  view.is_committed = leader.peers_applied;
  view.responding = connected;
  for (const auto& each : leader.progress) {
    if (!each.match.is_none() && each.match.value() + lag_max >= leader.commit.value()) {
      view.caught_up.push_back(each.id);
    }
  }
  const auto step = placement::reconcile(goal, view);
  following_step next{step.kind == placement::step_kind::done ||
                      step.kind == placement::step_kind::wait_for_majority};
  next.change.transition = step.change.transition;
  for (const auto& each : step.change.changes) {
    next.change.changes.push_back({each.kind, each.id, {}});
  }
  return next;
}

}  // namespace troupe::groups
