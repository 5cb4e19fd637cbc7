// The commands that add, change and remove nodes.
#include <algorithm>
#include <utility>

#include "cluster/placement/directory/apply.hpp"
#include "cluster/placement/directory/group_changes.hpp"

namespace troupe::placement {
namespace {

bool is_on_every_node(const directory& state, const group_record& group) {
  return !group.is_placed() || state.mode == placement_mode::every_node;
}

/// A node may go, or return with an empty disk, only if no quorum can depend on it.
outcome check_unused(const directory& state, node_id node) {
  if (state.roles) {
    const bool has_left = state.nodes.at(node).is_draining && !state.awaits_leaving(node);
    return has_left ? outcome{} : reject(rejection_code::node_in_use, node, directory_group);
  }
  for (const auto& [id, group] : state.groups) {
    if (has(group.possible_voters, node) ||
        (!is_on_every_node(state, group) && group.counts_on(node))) {
      return reject(rejection_code::node_in_use, node, id);
    }
  }
  return {};
}

/// Makes the learners of the groups that are on every node follow the list of nodes. Where the
/// operator assigns the roles, only the directory has every node.
void update_learners(directory& state, generation now) {
  for (auto& [id, group] : state.groups) {
    if (state.roles && id != directory_group) continue;
    if (is_on_every_node(state, group) && !(group.is_placed() && state.has_members())) {
      set_desired(group, state.placement_of(group, group.desired.voters), now);
    }
  }
}

void change_members(directory& state, raft::configuration members, generation now) {
  state.members = std::move(members);
  for (auto& [id, group] : state.groups) {
    if (group.is_placed() && state.has_members()) set_desired(group, state.members, now);
  }
}

outcome update_node(directory& state, node_record& node, const node_description& description) {
  if (description.storage_id == 0) return {};
  if (!node.has_registered()) {
    // A placeholder has created no replica yet.
    set_initial_disk(state, node.id, description.storage_id);
  } else if (node.description.storage_id != description.storage_id) {
    // Without placement, the peers reject the new disk until the node is replaced.
    if (state.mode != placement_mode::every_node) {
      if (auto unused = check_unused(state, node.id); !unused) return unused;
    }
    forget_replicas(state, node.id);
    node.is_draining = false;
  }
  node.description = description;
  return {};
}

bool is_valid(const register_node& asked) {
  return !asked.node.is_none() && asked.description.weight != 0 &&
         std::ranges::all_of(asked.description.supported,
                             [](const auto& app) { return app.second.first <= app.second.last; });
}

}  // namespace

outcome apply(directory& state, const entry_stamp& entry, const register_node& asked) {
  if (!is_valid(asked)) return reject(rejection_code::invalid_argument, asked.node);
  if (auto* known = lookup(state.nodes, asked.node)) {
    return update_node(state, *known, asked.description);
  }
  if (state.nodes.size() >= nodes_max) return reject(rejection_code::too_many_nodes, asked.node);
  auto& added = state.nodes[asked.node];
  added.id = asked.node;
  added.description = asked.description;
  state.grown_at_ms = entry.time_ms;
  update_learners(state, entry.position);
  return {};
}

outcome apply(directory& state, const entry_stamp& entry, const remove_node& asked) {
  if (!state.nodes.contains(asked.node)) return reject(rejection_code::unknown_node, asked.node);
  if (auto unused = check_unused(state, asked.node); !unused) return unused;
  state.nodes.erase(asked.node);
  if (state.members.contains(asked.node)) {
    const auto voters = without(state.members.voters, asked.node);
    const auto learners = without(state.members.learners, asked.node);
    change_members(state, raft::make_configuration(voters, voters.empty() ? voters : learners),
                   entry.position);
  }
  update_learners(state, entry.position);
  forget_replicas(state, asked.node);
  if (state.roles) forget_voter(state, asked.node);
  return {};
}

outcome apply(directory& state, const entry_stamp& entry, const set_down& asked) {
  auto* node = lookup(state.nodes, asked.node);
  if (node == nullptr) return reject(rejection_code::unknown_node, asked.node);
  if (!asked.is_down) {
    node->down_since_ms.reset();
  } else if (!node->is_down()) {
    node->down_since_ms = entry.time_ms;
  }
  return {};
}

outcome apply(directory& state, const entry_stamp& /*entry*/, const set_draining& asked) {
  auto* node = lookup(state.nodes, asked.node);
  if (node == nullptr) return reject(rejection_code::unknown_node, asked.node);
  if (state.mode == placement_mode::every_node) return reject(rejection_code::placement_disabled);
  node->is_draining = asked.is_draining;
  return {};
}

outcome apply(directory& state, const entry_stamp& entry, const set_members& asked) {
  const auto& wanted = asked.members;
  if (state.decides_members()) return reject(rejection_code::placement_running);
  if (wanted != raft::make_configuration(wanted.voters, wanted.learners) ||
      wanted.members().size() != wanted.voters.size() + wanted.learners.size()) {
    return reject(rejection_code::invalid_argument);
  }
  if (!wanted.members().empty()) {
    if (auto valid = check_node_list(state, wanted.voters); !valid) return valid;
    if (auto valid = check_node_list(state, wanted.members()); !valid) return valid;
  }
  if (wanted != state.members) change_members(state, wanted, entry.position);
  return {};
}

}  // namespace troupe::placement
