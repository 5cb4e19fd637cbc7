#include "cluster/directory/record_rules.hpp"

#include <algorithm>
#include <utility>

#include "cluster/placement/directory/move_limits.hpp"

namespace troupe::groups {
namespace {

using correction_list = std::vector<placement::command>;

bool are_recorded(const placement::directory& state, const placement::node_list& nodes) {
  return !nodes.empty() &&
         std::ranges::all_of(nodes, [&](raft::node_id id) { return state.nodes.contains(id); });
}

/// A larger cluster must not fill the log with attempts.
bool has_room_for_node(const placement::directory& state) {
  return state.nodes.size() < placement::nodes_max;
}

placement::adopt_group adoption(raft::group_id id, const std::string& name,
                                placement::node_list voters) {
  return {id, name, raft::make_configuration(std::move(voters)), std::nullopt};
}

void correct_plain_groups(const placement::directory& state, const actual_groups& actual,
                          correction_list& commands) {
  for (const auto& [id, name] : actual.plain) {
    if (state.group_ids.contains(name) || state.groups.size() >= placement::many_groups_max) {
      continue;
    }
    auto peers = actual.configuration_of(id);
    if (state.roles && peers.is_joint()) peers = raft::leave_joint(peers);
    if (!are_recorded(state, (state.roles ? recorded_part(state, peers) : peers).voters)) continue;
    commands.emplace_back(state.roles ? placement::adopt_group{id, name, peers, std::nullopt}
                                      : adoption(id, name, peers.voters));
  }
  for (const auto& [id, group] : state.groups) {
    if (group.is_placed() || actual.plain.contains(id) || actual.is_founded(id)) continue;
    commands.emplace_back(placement::remove_group{id});
  }
}

/// Takes the place of the planner and of the group's leader. If the processor returns, that leader
/// changes the actual voters.
void drop_given_up_voters(const placement::directory& state, correction_list& commands) {
  if (state.mode != placement::placement_mode::running || is_half_down(state)) return;
  for (const auto& [id, group] : state.groups) {
    if (!is_abandoned(state, group)) continue;
    auto staying = without_given_up(state, group.desired.voters);
    if (staying != without_given_up(state, group.possible_voters)) {
      commands.emplace_back(placement::cancel_move{id, group.generation});
    } else if (staying == group.desired.voters) {
      commands.emplace_back(placement::report_converged{id, group.generation, {}});
    } else {
      commands.emplace_back(placement::move_group{id, group.generation, std::move(staying),
                                                  placement::move_reason::node_lost});
    }
  }
}

void correct_voters(const placement::directory& state, const actual_groups& actual,
                    const raft::configuration& members, correction_list& commands) {
  const auto are_members = [&](const placement::node_list& nodes) {
    return !nodes.empty() &&
           std::ranges::all_of(nodes, [&](raft::node_id id) { return members.contains(id); });
  };
  for (const auto& [id, group] : state.groups) {
    // Its leader reports its voters, unless it has none and the record keeps a former node.
    const bool follows_members = state.is_following(group);
    const bool is_stuck = !are_members(group.possible_voters) && are_members(state.members.voters);
    if (follows_members && !is_stuck) continue;
    auto voters = actual.configuration_of(id).voters;
    // A group that does not run here must not keep a former node in the records.
    if (!are_members(voters)) {
      voters = are_members(group.desired.voters) ? group.desired.voters : members.voters;
    }
    if ((follows_members || voters != group.desired.voters) && are_recorded(state, voters)) {
      commands.emplace_back(adoption(id, group.name, std::move(voters)));
    }
  }
}

/// Until the directory has taken over, its records describe the groups.
void describe_members(const placement::directory& state, const actual_groups& actual,
                      const raft::configuration& members, correction_list& commands) {
  for (const auto id : actual.unreachable) {
    // It cannot register itself, and no group that it votes in could be recorded.
    if (members.contains(id) && !state.nodes.contains(id) && has_room_for_node(state)) {
      commands.emplace_back(placement::register_node{id, {}});
    }
  }
  correct_voters(state, actual, members, commands);
  for (const auto& [id, node] : state.nodes) {
    if (!members.contains(id)) commands.emplace_back(placement::remove_node{id});
  }
}

/// Only if all fixed groups have the same members, and those are the directory's or have further
/// voters: the previous release's tool promotes a node only in the fixed groups. Any other
/// difference may be a restore's, or this node's replica may be behind, so then the first change of
/// members takes over, with the leaders' word.
void take_over_if_uniform(const placement::directory& state, const actual_groups& actual,
                          const raft::configuration& members, correction_list& commands) {
  if (members != recorded_part(state, members)) return;
  placement::take_over all;
  std::optional<raft::configuration> common;
  for (const auto& [id, group] : state.groups) {
    if (group.is_placed() || !state.is_run(group)) continue;
    const bool is_own = id == placement::directory_group;
    const auto& peers = all.actual[id] = is_own ? members : actual.configuration_of(id);
    if (is_own) continue;
    if (common && peers != *common) return;
    common = peers;
  }
  const bool is_uniform =
      !common || (!common->is_joint() && common->members() == members.members() &&
                  std::ranges::includes(common->voters, members.voters));
  if (is_uniform && all.actual.contains(placement::directory_group)) {
    commands.emplace_back(std::move(all));
  }
}

void remove_leaving_nodes(const placement::directory& state, correction_list& commands) {
  for (const auto& [id, node] : state.nodes) {
    if (node.is_draining && !state.awaits_leaving(id)) {
      commands.emplace_back(placement::remove_node{id});
    }
  }
}

}  // namespace

raft::configuration recorded_part(const placement::directory& state, raft::configuration peers) {
  if (peers.is_joint()) peers = raft::leave_joint(peers);
  const auto is_unknown = [&](raft::node_id id) { return !state.nodes.contains(id); };
  std::erase_if(peers.voters, is_unknown);
  std::erase_if(peers.learners, is_unknown);
  return peers;
}

std::optional<placement::register_node> registration(const placement::directory& state,
                                                     raft::node_id self,
                                                     placement::node_description own,
                                                     bool is_adding) {
  const auto* record = placement::lookup(state.nodes, self);
  // Only an operator adds nodes. One without a record is being removed.
  if (record == nullptr && state.decides_members()) return std::nullopt;
  if (record == nullptr && !has_room_for_node(state)) return std::nullopt;
  if (record != nullptr && is_adding) {
    const auto& known = record->description;
    for (const auto& [name, versions] : known.supported) {
      const auto* shard_count = placement::lookup(known.shard_counts, name);
      const bool is_awaited = own.supported.emplace(name, versions).second;
      if (is_awaited && shard_count != nullptr) own.shard_counts.emplace(name, *shard_count);
    }
  }
  if (record != nullptr && record->description == own) return std::nullopt;
  return placement::register_node{self, std::move(own)};
}

correction_list corrections(const placement::directory& state, const actual_groups& actual,
                            std::size_t commands_max) {
  correction_list commands;
  correct_plain_groups(state, actual, commands);
  drop_given_up_voters(state, commands);
  const auto members = actual.configuration_of(placement::directory_group);
  if (state.roles) remove_leaving_nodes(state, commands);
  if (!state.decides_members() && !members.voters.empty()) {
    describe_members(state, actual, members, commands);
    if (commands.empty() && actual.may_take_over) {
      take_over_if_uniform(state, actual, members, commands);
    }
  }
  if (commands.size() > commands_max) commands.resize(commands_max);
  return commands;
}

}  // namespace troupe::groups
