#include "backup/rescue_run.hpp"

#include <algorithm>
#include <map>
#include <thread>

#include "backup/cluster_survey.hpp"
#include "backup/directory_calls.hpp"
#include "backup/recovery_call.hpp"
#include "cluster/directory/app_table.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "codec/group_name.hpp"
#include "node/node_internals.hpp"

namespace troupe::groups {
namespace {

constexpr std::chrono::milliseconds between_surveys{100};

error rescue_waits(std::string why) {
  return {error_code::no_leader, std::move(why), {}};
}

bool ends_rescue(rescue_action action) {
  using enum rescue_action;
  return action == done || action == fail || action == needs_adopt || action == needs_recreate;
}

}  // namespace

// ---- surveying ---------------------------------------------------------------------------------

void rescue_run::add_local_groups(const placement::directory& state) {
  const auto& parts = node_.inside();
  for (const auto& entry : parts.groups->all()) {
    if (!entry->is_stand_in() && parts.facts->nodes->founding_of(entry->id()).is_founded) {
      facts_.expected.insert(entry->name());
    }
  }
  // This node may only now have learned of some, and not have started them yet.
  for (const auto& [id, group] : state.groups) {
    if (group.is_placed() && parts.apps->find(group.app)) facts_.expected.insert(group.name);
  }
}

void rescue_run::add_remains(const rescue_survey& placed) {
  facts_.is_paused = placed.mode == placement::placement_mode::paused;
  facts_.given_up = {placed.given_up.begin(), placed.given_up.end()};
  for (const auto& [name, group] : placed.remains.known) {
    if (!group.nodes.empty()) facts_.expected.insert(name);
  }
  for (const auto& [name, group] : placed.remains.unknown) {
    facts_.unknown.push_back(name);
    if (decided_.adopts) facts_.expected.insert(name);
  }
  for (const auto& [name, nodes] : placed.remains.without_survivors) {
    facts_.without_survivors[name] = {nodes.begin(), nodes.end()};
  }
}

error rescue_run::survey() {
  // After its rescue, the directory may know more than this node has applied. Copies that wait for
  // a lost voter are a majority without a leader, and the survey has to name them.
  if (reaches_directory(node_)) {
    const auto why = catch_up_with_directory(node_, std::chrono::seconds{1});
    if (why.code != error_code::ok && !history_.rescued.empty()) return why;
  }
  const auto state = node_.inside().cluster->snapshot();
  const auto placed = rescuer_.survey();
  if (!placed) return placed.error();
  facts_ = {.is_placed = placed->mode != placement::placement_mode::every_node};
  facts_.is_placed ? add_remains(*placed) : add_local_groups(*state);
  for (const auto& [name, app] : state->apps) {
    if (app.is_kind()) facts_.kinds.insert(name);
  }
  for (const auto id : rescuer_.reached()) {
    auto replicas = rescuer_.survivors_on(id);
    if (!replicas) return replicas.error();
    facts_.add(id, *std::move(replicas));
  }
  return {};
}

raft::expected<planned_rescue, error> rescue_run::plan() {
  if (auto why = survey(); why.code != error_code::ok) return raft::unexpected(std::move(why));
  needs_ = assess_rescue(facts_, decided_, history_);
  if (!needs_.obstacle.empty()) {
    return raft::unexpected(
        needs_.is_hopeless
            ? error{error_code::refused, needs_.obstacle + "; see troupectl restore", {}}
            : rescue_waits(needs_.obstacle));
  }
  decided_.lost = needs_.lost;
  return planned_.emplace(plan_of(facts_, decided_, needs_));
}

// ---- taking steps ------------------------------------------------------------------------------

raft::expected<rescue_action, error> rescue_run::carry_out(std::chrono::milliseconds timeout,
                                                           const std::function<error()>& check) {
  auto progress_at = std::chrono::steady_clock::now();
  std::size_t fewest_troubles = SIZE_MAX;
  for (;;) {
    auto why = check();
    if (why.code == error_code::ok) why = survey();
    bool waits_for_kinds = false;
    if (why.code == error_code::ok) {
      auto step = next_rescue_step(facts_, decided_, history_);
      needs_ = std::move(step.needs);
      if (ends_rescue(step.action)) return step.action;
      why = step.action == rescue_action::wait ? rescue_waits(step.why) : take(step.action);
      waits_for_kinds = step.action == rescue_action::wait && needs_.obstacle.empty();
    }
    const auto now = std::chrono::steady_clock::now();
    if (why.code == error_code::ok) {
      fewest_troubles = SIZE_MAX;
      progress_at = now;
      continue;
    }
    if (!may_pass(why)) return raft::unexpected(std::move(why));
    if (waits_for_kinds && needs_.troubles.size() < fewest_troubles) {
      fewest_troubles = needs_.troubles.size();
      progress_at = now;
    } else if (std::chrono::ceil<decltype(timeout)>(now - progress_at) > timeout) {
      if (!waits_for_kinds) return raft::unexpected(std::move(why));
      history_.has_timed_out = true;
    }
    std::this_thread::sleep_for(between_surveys);
  }
}

error rescue_run::take(rescue_action action) {
  const auto once = [](bool& is_done, error why) {
    is_done = why.code == error_code::ok;
    return why;
  };
  switch (action) {
    case rescue_action::pause_placement:
      return once(history_.has_paused, rescuer_.give_up(lost()));
    case rescue_action::reset_placement:
      return once(history_.has_reset, reset_placement());
    case rescue_action::remove_nodes:
      return once(history_.has_removed, remove_lost_nodes());
    case rescue_action::resume_placement:
      return once(history_.has_resumed, change_directory(node_, placement::set_paused{false}));
    default:
      return rescue_due();
  }
}

error rescue_run::rescue_due() {
  std::map<raft::node_id, text_by_group> plans;
  for (const auto& [group, best] : needs_.due) plans[best.self][group] = best.plan;
  text_by_group refused;
  for (const auto& [id, its] : plans) {
    auto done = rescuer_.rescue_on(id, its);
    if (!done) return rescue_waits(done.error().message);  // a plan may be out of date
    refused.merge(*done);
  }
  history_.note(needs_.due, refused);
  for (const auto& [group, cause] : refused) {
    // Only the group of a kind fails alone.
    const bool is_of_kind = codec::split_exact_name(group).name != group;
    if (is_of_kind || history_.refusals[group].size() < rescue_refusals_max) continue;
    return {error_code::refused, (group + ": ").append(cause), {}};
  }
  return refused.size() < needs_.due.size() ? error{} : rescue_waits(refused.begin()->second);
}

error rescue_run::reset_placement() {
  const auto plan = planned_ ? *planned_ : plan_of(facts_, decided_, needs_);
  history_.settled.insert(plan.adopted.begin(), plan.adopted.end());
  history_.settled.insert(plan.recreated.begin(), plan.recreated.end());
  return rescuer_.reset_placement({lost(), plan.adopted, plan.recreated});
}

/// Each group must first report that it runs without them, which one without survivors never does.
error rescue_run::remove_lost_nodes() {
  const auto left = rescuer_.remove(lost());
  if (!left) return left.error();
  if (left->empty() || !abandoned_groups(facts_, history_).empty()) return {};
  return rescue_waits("some groups still count on node " + to_string(left->front()) +
                      "; see troupectl placement show");
}

}  // namespace troupe::groups
