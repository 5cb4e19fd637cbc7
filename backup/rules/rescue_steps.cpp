#include "backup/rules/rescue_steps.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "backup/best_survivor.hpp"
#include "codec/group_name.hpp"

namespace troupe::groups {
namespace {

constexpr const char* no_member_text = "no survivor is a member with data";

std::string plain_name(const std::string& group) {
  return std::string(codec::split_exact_name(group).name);
}

struct group_survivors {
  std::vector<rescue_view> members;
  std::string trouble;
  bool is_run = false;  ///< by some survivor's program
};

std::map<std::string, group_survivors> survivors_by_group(const rescue_facts& facts) {
  std::map<std::string, group_survivors> all;
  for (const auto& [group, view, trouble] : facts.replicas) {
    auto& found = all[group];
    found.is_run = found.is_run || trouble != unregistered_trouble;
    if (!trouble.empty()) {
      found.trouble = "node " + to_string(view.self) + ": " + trouble;
    } else if (view.quorum != quorum_state::outside) {
      found.members.push_back(view);
    }
  }
  return all;
}

/// The survivor to rescue the group on; none if it needs no rescue. The error is the obstacle.
raft::expected<std::optional<rescue_view>, std::string> judge_group(
    const std::string& group, const group_survivors& found,
    const std::vector<raft::node_id>& without_replica, const rescue_decisions& decided,
    const rescue_history& history) {
  // The replica that cannot respond may have the longest log.
  if (!found.trouble.empty() &&
      std::ranges::count(found.members, quorum_state::present, &rescue_view::quorum) == 0) {
    return raft::unexpected(found.trouble);
  }
  const auto position = best_survivor(found.members, without_replica);
  if (!position) return raft::unexpected(position.error());
  const auto& best = found.members[*position];
  if (best.quorum == quorum_state::present) {
    const auto rescued = history.rescued.find(group);
    if (rescued == history.rescued.end() || best.applied > rescued->second.last_index) {
      return std::optional<rescue_view>{};
    }
    return raft::unexpected(std::string("it does not accept writes yet"));
  }
  for (const auto id : best.lost) {
    if (!decided.lost || decided.lost->contains(id)) continue;
    return raft::unexpected("node " + to_string(best.self) + " cannot reach node " + to_string(id));
  }
  const auto refused = history.refusals.find(group);
  if (refused != history.refusals.end() && refused->second.size() >= rescue_refusals_max) {
    return raft::unexpected(refused->second.back());
  }
  return std::optional(best);
}

void add_placement_needs(const rescue_facts& facts, const rescue_decisions& decided,
                         rescue_needs& needs) {
  needs.lost.insert(facts.given_up.begin(), facts.given_up.end());
  for (const auto& [group, nodes] : facts.without_survivors) {
    for (const auto id : nodes) {
      if (decided.recreates && !facts.surveyed.contains(id)) needs.lost.insert(id);
    }
  }
  const bool has_abandoned = !facts.without_survivors.empty() && !decided.recreates;
  needs.needs_reset = !needs.due.empty() || (decided.adopts && !facts.unknown.empty()) ||
                      (decided.recreates && !facts.without_survivors.empty()) ||
                      (!needs.lost.empty() && !has_abandoned);
}

/// Once every group that has survivors has a quorum.
rescue_action final_action(const rescue_facts& facts, const rescue_history& history) {
  if (history.has_paused && !history.has_reset) return rescue_action::reset_placement;
  const bool has_begun = history.has_paused || !history.rescued.empty();
  if (has_begun && !history.has_removed) return rescue_action::remove_nodes;
  if (!abandoned_groups(facts, history).empty()) return rescue_action::needs_recreate;
  // The planner would create other groups under their names.
  const auto is_settled = [&](const std::string& name) { return history.settled.contains(name); };
  if (!std::ranges::all_of(facts.unknown, is_settled)) return rescue_action::needs_adopt;
  return history.has_paused && !history.has_resumed ? rescue_action::resume_placement
                                                    : rescue_action::done;
}

}  // namespace

void rescue_facts::add(raft::node_id node, std::vector<surveyed_replica> its) {
  surveyed.insert(node);
  std::ranges::move(its, std::back_inserter(replicas));
}

void rescue_history::note(const std::vector<due_rescue>& due,
                          const std::map<std::string, std::string>& refused) {
  for (const auto& [group, best] : due) {
    const auto found = refused.find(group);
    if (found == refused.end() && rescued.insert_or_assign(group, best).second) continue;
    // A group that needs one rescue after another must not keep the run going.
    refusals[group].push_back(found != refused.end() ? found->second : "it has no quorum again");
  }
}

rescue_needs assess_rescue(const rescue_facts& facts, const rescue_decisions& decided,
                           const rescue_history& history) {
  const std::vector surveyed(facts.surveyed.begin(), facts.surveyed.end());
  const auto is_of_kind = [&](const std::string& name) {
    return facts.kinds.contains(std::string(codec::kind_named_by(name)));
  };
  auto all = survivors_by_group(facts);
  for (const auto& name : facts.expected) {
    if (!is_of_kind(name)) all.try_emplace(name);
  }
  rescue_needs needs;
  for (const auto& name : facts.expected) {
    if (is_of_kind(name)) needs.troubles[name] = no_member_text;  // unless one is found below
  }
  for (const auto& [group, found] : all) {
    if (!found.members.empty() || !found.trouble.empty()) needs.troubles.erase(plain_name(group));
  }
  std::string of_directory;
  for (const auto& [group, found] : all) {
    const auto name = plain_name(group);
    const bool is_directory = name == codec::directory_group_name;
    const bool is_independent = is_of_kind(name);
    const bool is_expected = facts.expected.contains(name);
    if (!is_directory && !is_expected && (!is_independent || facts.is_placed)) continue;
    if (is_independent && !found.is_run) continue;
    if (found.members.empty() && found.trouble.empty()) {
      // Without placement, the directory may never have been founded.
      if (is_independent || (is_directory && !facts.is_placed)) continue;
      needs.obstacle = name + ": " + no_member_text;
      needs.is_hopeless = true;
      continue;
    }
    // Every node has the other groups, so one that lists no replica may be about to start it. A
    // node has a trouble for such a replica of a kind.
    const bool may_be_absent = group != name || (facts.is_placed && !is_directory);
    const auto best = judge_group(
        group, found, may_be_absent ? surveyed : std::vector<raft::node_id>{}, decided, history);
    if (best && *best) {
      needs.lost.insert((*best)->lost.begin(), (*best)->lost.end());
      needs.due.insert(is_directory ? needs.due.begin() : needs.due.end(), {group, **best});
    } else if (!best && is_independent) {
      needs.troubles[name] = best.error();
    } else if (auto& obstacle = is_directory ? of_directory : needs.obstacle;
               !best && obstacle.empty()) {
      obstacle = name + ": " + best.error();
    }
  }
  // Without placement, a node rescues the directory before any other group.
  if (!of_directory.empty() && (facts.is_placed || (needs.due.empty() && needs.obstacle.empty()))) {
    needs.obstacle = of_directory;
  }
  if (decided.lost) needs.lost = *decided.lost;
  if (facts.is_placed) add_placement_needs(facts, decided, needs);
  return needs;
}

planned_rescue plan_of(const rescue_facts& facts, const rescue_decisions& decided,
                       const rescue_needs& needs) {
  planned_rescue plan{needs.due, needs.lost, !needs.due.empty() || needs.needs_reset};
  (decided.adopts ? plan.adopted : plan.unknown) = facts.unknown;
  (decided.recreates ? plan.recreated : plan.abandoned) = abandoned_groups(facts, {});
  return plan;
}

std::vector<std::string> abandoned_groups(const rescue_facts& facts,
                                          const rescue_history& history) {
  std::vector<std::string> all;
  for (const auto& [group, nodes] : facts.without_survivors) {
    if (!history.settled.contains(group)) all.push_back(group);
  }
  return all;
}

rescue_step next_rescue_step(const rescue_facts& facts, const rescue_decisions& decided,
                             const rescue_history& history) {
  rescue_step step{rescue_action::wait, assess_rescue(facts, decided, history)};
  auto& needs = step.needs;
  if (!needs.due.empty() && needs.due.front().group == codec::directory_group_name) {
    // Alone: it tells the survivors which groups exist.
    needs.due.resize(1);
    step.action = rescue_action::rescue;
  } else if (!needs.obstacle.empty()) {
    step.why = needs.obstacle;
  } else if ((needs.needs_reset || (facts.is_placed && !history.rescued.empty())) &&
             !history.has_paused) {
    step.action = rescue_action::pause_placement;
  } else if (!needs.due.empty()) {
    step.action = rescue_action::rescue;
  } else if (!needs.troubles.empty()) {
    const auto& [group, trouble] = *needs.troubles.begin();
    step.why = group + ": " + trouble;
    if (history.has_timed_out) step.action = rescue_action::fail;
  } else {
    step.action = final_action(facts, history);
  }
  return step;
}

job_report rescue_outcomes(const rescue_facts& facts, const rescue_needs& needs,
                           const rescue_history& history) {
  std::set<std::string_view> running;
  for (const auto& replica : facts.replicas) running.insert(replica.group);
  job_report report;
  for (const auto& [group, view] : history.rescued) {
    const auto name = plain_name(group);
    if (name == codec::directory_group_name || needs.troubles.contains(name)) continue;
    if (!running.contains(group)) {
      report.add(name, job_outcome::removed);
    } else if (view.last_index.is_none()) {
      report.add(name, job_outcome::warned, "no survivor had any of its entries, so it is empty");
    } else {
      report.add(name, job_outcome::done);
    }
  }
  for (const auto& [name, trouble] : needs.troubles) report.add(name, job_outcome::failed, trouble);
  return report;
}

}  // namespace troupe::groups
