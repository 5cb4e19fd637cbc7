// The commands with which an operator decides the members while every node holds every group.
#include <algorithm>
#include <utility>

#include "cluster/placement/directory/apply.hpp"
#include "cluster/placement/directory/group_changes.hpp"

namespace troupe::placement {
namespace {

bool leaves(member_role role) {
  return role == member_role::none || role == member_role::lost;
}

outcome check_roles(const directory& state, const assign_roles& asked, const group_record* pinned) {
  if (asked.roles.empty() || asked.group == directory_group) {
    return reject(rejection_code::invalid_argument);
  }
  for (const auto& [id, role] : asked.roles) {
    if (role == member_role::lost && pinned != nullptr) {
      return reject(rejection_code::invalid_argument, id);
    }
    if (!leaves(role) && !state.nodes.contains(id)) return reject(rejection_code::unknown_node, id);
    if (asked.is_promotion &&
        std::ranges::count(state.roles->promotions, promotion{asked.group, id}) == 0) {
      return reject(rejection_code::no_change, id, asked.group);
    }
    if (role == member_role::joining && pinned != nullptr &&
        state.roles->promotions.size() + asked.roles.size() > pinned_promotions_max) {
      return reject(rejection_code::move_limit, id, asked.group);
    }
  }
  if (with_roles(pinned != nullptr ? pinned->desired : state.members, asked.roles).voters.empty()) {
    return reject(rejection_code::wrong_voter_count, {}, asked.group);
  }
  return {};
}

/// The node is no longer to vote in all groups, but still in each fixed one that has it.
void split_promotion(directory& state, node_id node) {
  auto& promotions = state.roles->promotions;
  if (std::erase(promotions, promotion{{}, node}) == 0) return;
  for (const auto& [id, group] : state.groups) {
    if (group.is_placed() || id == directory_group || !group.desired.is_learner(node)) continue;
    promotions.push_back({id, node});
  }
}

void assign_in_one(directory& state, group_record& group, const role_map& roles, generation now) {
  set_desired(group, with_roles(group.desired, roles), now);
  auto& promotions = state.roles->promotions;
  for (const auto& [id, role] : roles) {
    const bool is_not_to_vote = role == member_role::none || role == member_role::learner;
    if (is_not_to_vote && !group.is_placed()) split_promotion(state, id);
    std::erase(promotions, promotion{group.id, id});
    if (role == member_role::joining && !group.desired.is_voter(id)) {
      promotions.push_back({group.id, id});
    }
  }
}

/// `heirs` vote in the directory and the placed groups if the roles take a vote from those.
void assign_in_all(directory& state, const role_map& roles, const node_list& heirs,
                   generation now) {
  const auto before = std::exchange(state.members, with_roles(state.members, roles));
  if (!std::ranges::includes(state.members.voters, before.voters)) {
    for (const node_id id : heirs) {
      state.members = with_roles(state.members, {{id, member_role::voter}});
    }
  }
  auto& promotions = state.roles->promotions;
  std::erase_if(promotions, [&](const promotion& due) {
    const auto* group = lookup(state.groups, due.group);
    return roles.contains(due.node) ||
           (!due.group.is_none() && (group == nullptr || group->is_placed()));
  });
  for (const auto& [id, role] : roles) {
    if (role == member_role::joining && !state.members.is_voter(id)) promotions.push_back({{}, id});
  }
  for (auto& [id, group] : state.groups) {
    auto desired = id == directory_group ? state.placement_of(group, state.members.voters)
                                         : with_roles(group.desired, roles);
    // A rescue may have given up all the voters that a fixed group was pinned to.
    if (group.is_placed() || desired.voters.empty()) desired = state.members;
    set_desired(group, std::move(desired), now);
  }
}

/// Those of the `roles` in `pinned` that all fixed groups have by now, and the cluster does not.
role_map common_roles(const directory& state, const group_record& pinned, role_map roles) {
  std::erase_if(roles, [&](const auto& each) {
    const auto role = state.role_of(each.first, &pinned);
    const auto differs = [&](const auto& other) {
      return !other.second.is_placed() && other.first != directory_group &&
             state.is_run(other.second) && state.role_of(each.first, &other.second) != role;
    };
    return role == state.role_of(each.first, nullptr) || std::ranges::any_of(state.groups, differs);
  });
  for (auto& [id, role] : roles) role = state.role_of(id, &pinned);
  return roles;
}

/// Those of the fixed groups, if all have the same and the directory has other voters.
const raft::configuration* common_members(const directory& state, const take_over& asked) {
  const raft::configuration* common = nullptr;
  for (const auto& [id, group] : state.groups) {
    if (group.is_placed() || id == directory_group || !state.is_run(group)) continue;
    const auto* peers = lookup(asked.actual, id);
    if (peers == nullptr || (common != nullptr && *common != *peers)) return nullptr;
    common = peers;
  }
  const auto& own = asked.actual.at(directory_group);
  return common != nullptr && common->voters != own.voters ? common : nullptr;
}

node_list fixed_voters(const directory& state, const group_record& pinned) {
  auto voters = pinned.desired.voters;
  for (const auto& [id, group] : state.groups) {
    if (group.is_placed() || id == directory_group || !state.is_run(group)) continue;
    for (const node_id voter : group.desired.voters) voters = with(std::move(voters), voter);
  }
  return voters;
}

bool has_any_role(const directory& state, node_id node) {
  return state.members.contains(node) || std::ranges::any_of(state.groups, [&](const auto& group) {
           return group.first != directory_group && group.second.desired.contains(node);
         });
}

}  // namespace

outcome apply(directory& state, const entry_stamp& entry, const take_over& asked) {
  if (state.decides_members()) return reject(rejection_code::no_change);
  const auto* own = lookup(asked.actual, directory_group);
  if (own == nullptr) return reject(rejection_code::invalid_argument);
  for (const auto& [id, peers] : asked.actual) {
    const auto* group = lookup(state.groups, id);
    if (group == nullptr) return reject(rejection_code::unknown_group, {}, id);
    if (group->is_placed() || peers != raft::make_configuration(peers.voters, peers.learners) ||
        peers.members().size() != peers.voters.size() + peers.learners.size()) {
      return reject(rejection_code::invalid_argument, {}, id);
    }
    if (auto valid = check_node_list(state, peers.voters); !valid) return valid;
    if (auto valid = check_node_list(state, peers.members()); !valid) return valid;
  }

  for (auto& [id, group] : state.groups) {
    // A shard that is following the members goes on with that.
    if (state.is_following(group)) continue;
    const auto* actual = lookup(asked.actual, id);
    settle(group, actual != nullptr ? *actual : raft::configuration(group.desired));
  }
  auto members = *own;
  // The other learners of the directory are members of single groups.
  std::erase_if(members.learners,
                [&](node_id id) { return state.has_members() && !state.members.contains(id); });
  state.members = std::move(members);
  state.roles.emplace();
  // The previous release was making the directory and the placed groups follow these members.
  if (const auto* common = common_members(state, asked); common != nullptr) {
    state.members = *common;
    for (auto& [id, group] : state.groups) {
      if (group.is_placed()) set_desired(group, state.members, entry.position);
    }
    auto& itself = state.groups.at(directory_group);
    set_desired(itself, state.placement_of(itself, common->voters), entry.position);
  }
  return {};
}

outcome apply(directory& state, const entry_stamp& entry, const assign_roles& asked) {
  if (!state.roles) return reject(rejection_code::placement_running);
  auto* pinned = lookup(state.groups, asked.group);
  if (pinned == nullptr && !asked.group.is_none()) {
    return reject(rejection_code::unknown_group, {}, asked.group);
  }
  if (auto valid = check_roles(state, asked, pinned); !valid) return valid;

  for (const auto& [id, role] : asked.roles) {
    if (role == member_role::lost) state.nodes.erase(id);
  }
  auto for_all = asked.roles;
  if (pinned != nullptr) {
    assign_in_one(state, *pinned, asked.roles, entry.position);
    // A change of one tenant must not spread to the others.
    for_all = pinned->is_placed() ? role_map{} : common_roles(state, *pinned, asked.roles);
  }
  // Fixed groups may agree on who goes but not on who comes. The others must not only shrink.
  if (!for_all.empty()) {
    assign_in_all(state, for_all, pinned != nullptr ? fixed_voters(state, *pinned) : node_list{},
                  entry.position);
  }
  for (const auto& [id, role] : asked.roles) {
    if (auto* node = lookup(state.nodes, id)) node->is_draining = !has_any_role(state, id);
    if (role != member_role::lost) continue;
    forget_replicas(state, id);
    forget_voter(state, id);
  }
  if (asked.stays_joint) {
    state.roles->joint = entry.position;
    state.roles->joint_group = asked.group;
  }
  return {};
}

}  // namespace troupe::placement
