#include "cluster/planning/member_rules.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "cluster/directory/record_rules.hpp"
#include "cluster/placement/directory/apply.hpp"
#include "cluster/placement/wording.hpp"
#include "groups/member/staged_change.hpp"
#include "raft/majority_check.hpp"

namespace troupe::groups {
namespace {

using placement::group_record;
using placement::member_role;

member_step ending_in(error_code code, std::string message) {
  return {.outcome = {code, std::move(message), {}}};
}

member_step waiting_for(std::string message) {
  return ending_in(error_code::change_pending, std::move(message));
}

bool waits_in_joint(const raft::configuration& peers) {
  return peers.is_joint() && !peers.auto_leave;
}

member_step taking_over(const placement::directory& state,
                        const placement::cluster_reports& reports) {
  auto step = waiting_for("the directory is recording the members of the groups");
  placement::take_over all;
  for (const auto& [id, group] : state.groups) {
    const auto* led = placement::lookup(reports.groups, id);
    if (group.is_placed() || led == nullptr) continue;
    auto peers = recorded_part(state, led->peers);
    // The keeper has yet to record a node.
    if (id == placement::directory_group && peers != led->peers) return step;
    if (!peers.voters.empty()) all.actual[id] = std::move(peers);
  }
  const auto* own = placement::lookup(all.actual, placement::directory_group);
  if (own == nullptr) return step;
  // A restore leaves one voter for a while. An operator who demotes voters passes through two.
  for (auto& [id, peers] : all.actual) {
    if (peers.voters.size() > 1 || own->voters.size() <= 2 ||
        !std::ranges::includes(peers.members(), own->voters)) {
      continue;
    }
    for (const auto voter : own->voters) {
      peers = placement::with_roles(peers, {{voter, member_role::voter}});
    }
  }
  step.command = std::move(all);
  return step;
}

/// One request against one state of the directory.
class role_rules {
 public:
  role_rules(const placement::directory& state, const placement::cluster_reports* reports,
             const member_request& asked, const group_record* scope)
      : state_(state), reports_(reports), asked_(asked), scope_(scope) {}

  member_step next() {
    if (auto why = read_roles(); why.code != error_code::ok) return {.outcome = std::move(why)};
    if (!is_assigned()) return reports_ != nullptr ? begin() : member_step{.needs_reports = true};
    // Only the reports show which groups are joint.
    const bool leaves_joint = asked_.wanted.changes.empty();
    if (reports_ == nullptr && (leaves_joint || is_explicit())) return {.needs_reports = true};
    if (auto step = leaves_joint ? leave_joint() : member_step{}; !step.joint.empty()) return step;
    if (auto step = await_groups(); step.outcome.code != error_code::ok) return step;
    if (reports_ == nullptr) return {.needs_reports = true};
    return has_drifted() ? begin() : member_step{};
  }

 private:
  [[nodiscard]] bool is_explicit() const {
    return asked_.wanted.transition == raft::joint_transition::explicit_leave;
  }
  [[nodiscard]] const raft::configuration& members() const {
    return scope_ != nullptr ? scope_->desired : state_.members;
  }
  [[nodiscard]] auto groups_in_scope() const {
    return state_.groups | std::views::values | std::views::filter([this](const auto& group) {
             return scope_ == nullptr || scope_ == &group;
           });
  }
  [[nodiscard]] const placement::group_report* report_of(raft::group_id group) const {
    return reports_ != nullptr ? placement::lookup(reports_->groups, group) : nullptr;
  }

  // ---- what the request means -------------------------------------------------------------------

  [[nodiscard]] error misfit(const codec::wanted_change& change) const {
    const auto* node = placement::lookup(state_.nodes, change.id);
    const bool is_leaving = node != nullptr && node->is_draining;
    if (change.kind == raft::change_kind::remove) {
      const bool is_mistake = asked_.is_strict && !asked_.is_resumed && scope_ != nullptr &&
                              !scope_->is_placed() && scope_->is_converged && !is_leaving;
      return is_mistake ? misfit_of(change, members(), scope_->name) : error{};
    }
    // Until it is gone, its ID stands for its old data directory.
    if (is_leaving && !change.address.empty()) return still_leaving(change.id);
    if (scope_ != nullptr) return misfit_of(change, members(), scope_->name);
    if (change.address.empty()) {
      if (node != nullptr) return {};
      return {error_code::unknown_peer, "the cluster has no node " + to_string(change.id), {}};
    }
    for (const auto& [id, group] : state_.groups) {
      if (group.is_placed() || id == placement::directory_group) continue;
      auto why = misfit_of(change, group.desired, group.name);
      if (why.code != error_code::ok) return why;
    }
    return misfit_of(change, members(), std::string(codec::directory_group_name));
  }

  static error still_leaving(raft::node_id id) {
    return {error_code::change_pending, "node " + to_string(id) + " is still being removed", {}};
  }

  /// A program that changes each placed group itself may come after the cluster has done that.
  [[nodiscard]] bool is_overtaken(const codec::wanted_change& change) const {
    if (scope_ == nullptr || !scope_->is_placed()) return false;
    return change.kind == raft::change_kind::add_learner &&
           (change.address.empty() ? !members().contains(change.id)
                                   : members().is_voter(change.id));
  }

  error read_roles() {
    codec::membership_request wanted;
    for (const auto& change : asked_.wanted.changes) {
      if (is_overtaken(change)) continue;
      if (auto why = misfit(change); why.code != error_code::ok) return why;
      if (change.kind != raft::change_kind::update) wanted.changes.push_back(change);
    }
    const auto stage = staged(wanted, members(), {});
    is_unfinished_ = stage.is_unfinished;
    for (const auto& [kind, id, address] : stage.first.changes) {
      auto& role = roles_[id] = member_role::none;
      if (kind == raft::change_kind::add_voter) role = member_role::voter;
      if (kind == raft::change_kind::add_learner) role = member_role::learner;
      if (placement::has(stage.to_vote, id)) role = member_role::joining;
      if (!address.empty()) added_.push_back({raft::change_kind::add_learner, id, address});
    }
    return {};
  }

  [[nodiscard]] bool has_roles(const group_record* group) const {
    return std::ranges::all_of(roles_, [&](const auto& each) {
      const auto role = state_.role_of(each.first, group);
      // The promotion is a change of all groups, which ends the pin of a placed one.
      const bool is_learner_now = scope_ != nullptr && scope_->is_placed() &&
                                  state_.role_of(each.first, nullptr) == member_role::joining;
      return role == each.second ||
             (role == member_role::joining && each.second == member_role::learner &&
              is_learner_now) ||
             (role == member_role::voter && each.second == member_role::joining);
    });
  }

  [[nodiscard]] bool is_assigned() const {
    if (scope_ != nullptr) return has_roles(scope_);
    const auto lingers = [&](const auto& each) {
      const auto* node = placement::lookup(state_.nodes, each.first);
      return each.second == member_role::none && node != nullptr && !node->is_draining;
    };
    const auto has_them = [&](const auto& group) {
      return group.first == placement::directory_group || has_roles(&group.second);
    };
    return has_roles(nullptr) && std::ranges::none_of(roles_, lingers) &&
           std::ranges::all_of(state_.groups, has_them);
  }

  // ---- beginning --------------------------------------------------------------------------------

  /// Tries the command on a copy, so that a change that one group could not make changes none.
  [[nodiscard]] member_step begin() const {
    const auto* own = report_of(placement::directory_group);
    if (own == nullptr) return ending_in(error_code::no_leader, "the directory has no leader");
    auto step = is_unfinished_ ? ending_in(error_code::not_caught_up,
                                           "the new voters are still catching up; try again later")
                               : waiting_for("the groups are changing their members");
    auto after = state_;
    const placement::entry_stamp trial{{raft::term{UINT64_MAX}, raft::log_index{UINT64_MAX}}};
    for (const auto& change : added_) {
      const bool is_recorded = state_.nodes.contains(change.id);
      if (own->peers.contains(change.id)) {
        if (is_recorded) continue;
        return {.outcome = still_leaving(change.id)};
      }
      step.introduced.push_back(change);
      const auto tried = placement::apply(after, {}, placement::register_node{change.id, {}});
      if (!tried) return ending_in(error_code::refused, describe(tried.error(), state_));
    }
    const placement::assign_roles command{scope_ != nullptr ? scope_->id : raft::group_id{}, roles_,
                                          is_explicit() && !is_unfinished_};
    const auto keeps_voter = [&](const group_record& group) {
      const bool is_reset = scope_ == nullptr && group.is_placed();
      return !placement::with_roles(is_reset ? members() : group.desired, roles_).voters.empty();
    };
    if (!std::ranges::all_of(groups_in_scope(), keeps_voter)) {
      return ending_in(error_code::invalid_argument, "changes: no voter would remain");
    }
    if (const auto tried = placement::apply(after, trial, command); !tried) {
      return ending_in(error_code::refused, describe(tried.error(), state_));
    }
    for (const auto& [id, group] : after.groups) {
      const auto& before = state_.groups.at(id);
      if (!state_.is_run(before) || (group.generation != trial.position && after.is_run(group))) {
        continue;
      }
      auto why = after.is_run(group) ? obstacle(before, group.desired) : abandonment(before);
      if (why.code == error_code::ok) continue;
      why.message = "group '" + group.name + "': " + why.message;
      return {.outcome = std::move(why)};
    }
    step.command = command;
    return step;
  }

  /// For a group that only the leaving nodes run. If those are down, the operator gives them up.
  [[nodiscard]] error abandonment(const group_record& group) const {
    for (const auto& [id, node] : state_.nodes) {
      if (!reports_->nodes.contains(id) || !state_.runs(node, group)) continue;
      return {error_code::refused,
              "it would be lost, because no node that stays runs it; add it to their program, or "
              "remove it",
              {}};
    }
    return {};
  }

  /// Why the group could not get from its present voters to those of `target`.
  [[nodiscard]] error obstacle(const group_record& group, const raft::configuration& target) const {
    const auto* led = report_of(group.id);
    const auto now = led != nullptr ? led->peers : raft::make_configuration(group.settled_voters);
    if (now.voters == target.voters) return {};
    if (waits_in_joint(now)) {
      return {error_code::invalid_argument, "its joint configuration must be left first", {}};
    }
    for (const auto& [id, role] : roles_) {
      if (role != member_role::voter || now.is_voter(id)) continue;
      if (!reports_->nodes.contains(id)) {
        return {error_code::not_caught_up,
                "node " + to_string(id) +
                    " does not respond: it is starting, down, unreachable or rejected",
                {}};
      }
      // Other placed groups come and go too fast. Each leader waits for the node in any case.
      const bool must_have_it = !group.is_placed() || scope_ == &group;
      if (must_have_it && led != nullptr && group.desired.contains(id) &&
          !placement::has(led->caught_up, id)) {
        return {error_code::not_caught_up,
                "node " + to_string(id) + " is too far behind to become a voter; try again later",
                {}};
      }
    }
    placement::node_list responding;
    for (const auto& [id, node] : state_.nodes) {
      const bool takes_part = !node.has_registered() || state_.runs(node, group);
      if (takes_part && reports_->nodes.contains(id)) responding.push_back(id);
    }
    auto joint = target;
    joint.outgoing = now.voters;
    const auto check = raft::check_majority(now, joint, responding);
    if (check.result == raft::vote_result::won) return {};
    return {error_code::refused, describe(check), {}};
  }

  // ---- finishing --------------------------------------------------------------------------------

  [[nodiscard]] member_step leave_joint() const {
    auto step = waiting_for("the groups are leaving their joint configurations");
    for (const auto& group : groups_in_scope()) {
      const auto* led = report_of(group.id);
      if (led != nullptr && waits_in_joint(led->peers)) step.joint.push_back(group.name);
    }
    return step;
  }

  /// A change of a fixed group may have become the cluster's, in that entry or a later one.
  [[nodiscard]] bool is_awaited(const group_record& group) const {
    if (group.is_converged || !state_.is_run(group)) return false;
    const auto* led = report_of(group.id);
    if (led != nullptr && waits_in_joint(led->peers) && (is_explicit() || scope_ != &group)) {
      return false;
    }
    if (scope_ == nullptr || scope_ == &group) return true;
    return !scope_->is_placed() && group.generation >= scope_->generation;
  }

  [[nodiscard]] member_step await_groups() const {
    // Adding a voter ends with the learner, so it does not wait for a promotion that has begun.
    const auto is_promoted = [&](const auto& each) {
      return each.second == member_role::voter &&
             std::ranges::count(added_, each.first, &codec::wanted_change::id) != 0;
    };
    if (!roles_.empty() && std::ranges::all_of(roles_, is_promoted)) return {};
    std::size_t left = 0;
    std::string example;
    for (const auto& [id, group] : state_.groups) {
      if (is_awaited(group) && left++ == 0) example = group.name;
    }
    if (left != 0) {
      return waiting_for("groups that have yet to change their members: " + std::to_string(left) +
                         ", such as " + example);
    }
    for (const auto& [id, role] : roles_) {
      const auto* node = placement::lookup(state_.nodes, id);
      if (node != nullptr && node->is_draining && !is_explicit()) {
        return {.outcome = still_leaving(id)};
      }
    }
    return {};
  }

  /// A group that has converged is left alone, so a restore or a rescue may have changed it since.
  [[nodiscard]] bool has_drifted() const {
    return std::ranges::any_of(groups_in_scope(), [&](const group_record& group) {
      const auto* led = report_of(group.id);
      const auto differs = [&](const auto& each) {
        return led->peers.contains(each.first) != group.desired.contains(each.first) ||
               led->peers.is_voter(each.first) != group.desired.is_voter(each.first);
      };
      return group.is_converged && led != nullptr && !led->peers.is_joint() &&
             std::ranges::any_of(roles_, differs);
    });
  }

  const placement::directory& state_;
  const placement::cluster_reports* reports_;
  const member_request& asked_;
  const group_record* scope_;  ///< null: all groups

  placement::role_map roles_;
  std::vector<codec::wanted_change> added_;  ///< the nodes that come with an address
  bool is_unfinished_ = false;               ///< see staged_change
};

/// The group of a pinned promotion may have been removed.
bool is_pending(const placement::directory& state, const placement::promotion& due) {
  return due.group.is_none() || state.groups.contains(due.group);
}

}  // namespace

member_step next_member_step(const placement::directory& state,
                             const placement::cluster_reports* reports,
                             const member_request& asked) {
  if (!state.roles) {
    return reports != nullptr ? taking_over(state, *reports) : member_step{.needs_reports = true};
  }
  const group_record* scope = nullptr;
  if (!asked.group.empty() && asked.group != codec::directory_group_name) {
    const auto* id = placement::lookup(state.group_ids, asked.group);
    if (id == nullptr) {
      return ending_in(error_code::unknown_group, "there is no group " + asked.group);
    }
    scope = &state.groups.at(*id);
  }
  return role_rules(state, reports, asked, scope).next();
}

bool awaits_promotion(const placement::directory& state,
                      const std::function<bool(raft::node_id)>& is_up) {
  return state.roles && std::ranges::any_of(state.roles->promotions, [&](const auto& due) {
           return is_pending(state, due) && is_up(due.node);
         });
}

std::vector<placement::assign_roles> due_promotions(const placement::directory& state,
                                                    const placement::cluster_reports& reports) {
  std::vector<placement::assign_roles> commands;
  if (!state.roles) return commands;
  for (const auto& due : state.roles->promotions) {
    const auto has_caught_up = [&](raft::group_id group) {
      const auto* led = placement::lookup(reports.groups, group);
      return led != nullptr && placement::has(led->caught_up, due.node);
    };
    // Each placed group's leader waits for the node by itself.
    const auto holds_it_up = [&](const auto& each) {
      const auto& [id, group] = each;
      return !group.is_placed() && group.desired.contains(due.node) &&
             reports.groups.contains(id) && !has_caught_up(id);
    };
    const bool is_due = due.group.is_none() ? has_caught_up(placement::directory_group) &&
                                                  std::ranges::none_of(state.groups, holds_it_up)
                                            : is_pending(state, due) && has_caught_up(due.group);
    if (is_due) commands.push_back({due.group, {{due.node, member_role::voter}}, false, true});
  }
  return commands;
}

}  // namespace troupe::groups
