#include "backup/restore_steps.hpp"

#include <algorithm>
#include <thread>
#include <utility>

#include "actors/logging.hpp"
#include "backup/awaited.hpp"
#include "backup/cluster_survey.hpp"
#include "backup/directory_calls.hpp"
#include "backup/restored_data.hpp"
#include "backup/restored_state.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "groups/member/command_pause.hpp"
#include "node/node_internals.hpp"

namespace troupe::groups {
namespace {

/// A step that has been taken shows only later, so it is repeated only if it may have been lost.
constexpr std::chrono::milliseconds between_repeats{1'000};
/// A kind's group whose step takes longer makes room for others, or fails without a majority.
constexpr std::chrono::seconds step_patience{10};
/// After a state has taken longer to make, the log has probably grown, if only by a comparison.
constexpr std::chrono::milliseconds status_age_max{50};

/// Nothing of the restore is in its log.
bool is_untouched(const restored_group& wanted, const raft::core_status& now) {
  return now.applied < wanted.at && now.peers.voters == wanted.voters && !now.peers.is_joint();
}

bool is_voter_in(const raft::core_status& now) {
  return now.peers.is_voter(now.self);
}

}  // namespace

restore_steps::restore_steps(node& on, const state_copies& states, const std::string& file,
                             restore_plan& plan, voters_writer store_voters,
                             std::function<bool()> is_stopped)
    : node_(on),
      states_(states),
      backup_(file),
      plan_(plan),
      store_voters_(std::move(store_voters)),
      is_stopped_(std::move(is_stopped)) {
  for (const auto& group : plan.groups) {
    const auto* const id = placement::lookup(plan.ids, group.name);
    id != nullptr ? waiting_.push_back({group, *id}) : together_.groups.push_back(group);
  }
}

restore_steps::progress restore_steps::advance() {
  awaited<node_status> asked;
  node_.status_of({}, asked.taker());
  const auto self = asked.wait({});
  reached_ = reached_nodes(node_);
  progress out;
  if (!is_together_done_ && clock::now() >= together_at_) {
    is_together_done_ = advance_together(self);
  }
  advance_kinds(self);
  out.restored = together_restored_ + restored_.size();
  if (!is_together_done_) out.obstacle = missing_voter(together_.groups, reached_);
  if (out.obstacle.empty() && !stalled_.empty()) out.obstacle = stalled_.begin()->second;
  out.is_done = is_together_done_ && active_.empty() && waiting_.empty();
  if (out.is_done) plan_.groups = restored_;
  return out;
}

void restore_steps::abandon() {
  if (std::exchange(is_abandoned_, true)) return;
  for (const auto& group : together_.groups) {
    const auto entry = node_.inside().groups->find(group.name);
    if (entry && !is_together_done_) waiting_.push_back({group, entry->id()});
  }
  is_together_done_ = true;
  for (auto& group : active_) group.wanted.at = {};
  for (auto& group : waiting_) group.wanted.at = {};
}

bool restore_steps::update_voters(restored_group& wanted, const group_status& now) const {
  auto& cluster = *node_.inside().cluster;
  const auto now_ms = cluster.now_ms();
  auto updated = wanted;
  cluster.read([&](const placement::directory& state) {
    updated.voters = remaining_voters(wanted, now.core, state, now_ms);
  });
  // Once a new voter is demoted, only the plan tells a restarted node to promote it again.
  if (!std::ranges::includes(wanted.voters, updated.voters) && !store_voters_(updated)) {
    return false;
  }
  wanted = std::move(updated);
  return true;
}

void restore_steps::finish(restored_group wanted, raft::group_id id) {
  if (is_abandoned_ || plan_.failed.contains(wanted.name)) return;
  // Another restore or a rescue moves the index too, so having applied `at` proves nothing.
  if (plan_.has_records) {
    const auto record = restore_record_of(states_, id);
    if (!record || (record->at != wanted.at && !record->is_from(plan_.origin))) {
      plan_.failed[wanted.name] =
          record ? "another restore or a rescue has overtaken this one" : record.error().message;
      return;
    }
    wanted.at = record->at;
  }
  if (const auto kept = has_kept_accounts(states_, id); kept && *kept) {
    actors::log_info("restoring a backup: the accounts are newer than the backup's, and are kept");
    plan_.with_kept_accounts = wanted.name;
  }
  restored_.push_back(std::move(wanted));
}

bool restore_steps::advance_together(node_status now) {
  std::vector<raft::group_id> ids;
  for (const auto& group : together_.groups) {
    if (const auto entry = node_.inside().groups->find(group.name)) ids.push_back(entry->id());
  }
  for (auto& [id, status] : local_statuses(node_, ids)) now.groups.push_back(std::move(status));
  std::map<std::string, restored_group*> by_name;
  for (auto& group : together_.groups) by_name.emplace(group.name, &group);
  for (const auto& group : now.groups) {
    if (group.available && !update_voters(*by_name.at(group.name), group)) return false;
  }
  if (is_carried_out(together_, now)) {
    for (const auto& group : now.groups) finish(*by_name.at(group.name), group.id);
    together_restored_ = 0;
    return true;
  }
  const auto due = next_steps(together_, now);
  if (due.empty()) return false;
  const bool is_last = due.front().step == restore_step::bring_back;
  together_restored_ = is_last ? together_.groups.size() - due.size() : 0;
  for (const auto& [step, group, wanted] : due) {
    const auto in_flight =
        begin(step, *by_name.at(wanted.name), group, bringing_back(wanted, group, now));
    while (!in_flight.expired() && !is_stopped_()) {
      std::this_thread::sleep_for(std::chrono::milliseconds{2});
    }
  }
  if (is_last) together_at_ = clock::now() + between_repeats;
  return false;
}

void restore_steps::advance_kinds(const node_status& self) {
  for (; active_.size() < active_max && !waiting_.empty(); waiting_.pop_front()) {
    active_.emplace_back(std::move(waiting_.front())).changed_at = clock::now();
  }
  std::vector<raft::group_id> ids;
  for (const auto& group : active_) {
    if (group.in_flight.expired()) ids.push_back(group.id);
  }
  std::ranges::sort(ids);
  const auto statuses = local_statuses(node_, ids);
  for (auto next = active_.begin(); next != active_.end() && !is_stopped_();) {
    const auto group = next++;
    if (!std::ranges::binary_search(ids, group->id)) continue;
    const auto* const now = placement::lookup(statuses, group->id);
    if (advance(*group, now, self)) {
      stalled_.erase(group->id);
      active_.erase(group);
    } else if (clock::now() > group->changed_at + step_patience) {
      auto& why = stalled_[group->id] = missing_voter({group->wanted}, reached_);
      if (why.empty()) why = "group " + group->wanted.name + " makes no progress";
      const bool stands_alone = now != nullptr && now->core.peers.voters.size() == 1;
      if (stands_alone || waiting_.empty()) continue;
      waiting_.push_back(std::move(*group));
      active_.erase(group);
    }
  }
}

bool restore_steps::advance(independent_group& group, const group_status* now,
                            const node_status& self) {
  // Only a voter can have demoted the others, and only while it stays one.
  if (is_abandoned_ && (now == nullptr || (now->available && !is_voter_in(now->core)))) return true;
  if (now == nullptr || !now->available) return has_left(group);
  auto& wanted = group.wanted;
  if (!update_voters(wanted, *now)) return false;
  const auto step = step_of(wanted, *now, reached_);
  if (step == restore_step::none) {
    if (step_of(wanted, *now) != restore_step::none) plan_.warned.insert(wanted.name);
    finish(wanted, group.id);
    return true;
  }
  const auto time = clock::now();
  if (std::exchange(group.step, step) != step) group.changed_at = group.repeat_at = time;
  // Another leader would get the request, and may have removed these voters since.
  if (is_abandoned_ && now->core.soft.role != raft::role::leader) {
    return now->core.peers.voters.size() > 1;
  }
  if (plan_.allows_failures && time > group.changed_at + step_patience &&
      !has_majority_among(wanted.voters, reached_) && is_untouched(wanted, now->core)) {
    plan_.failed[wanted.name] = missing_voter({wanted}, reached_);
    return true;
  }
  // One voter that cannot take the state must not keep the others from voting.
  const bool is_late = time > group.changed_at + step_patience;
  const auto back =
      is_late ? bringing_back(wanted, *now, self) : bringing_back(wanted, *now, self, reached_);
  if (time < group.repeat_at || (step == restore_step::bring_back && back.changes.empty())) {
    return false;
  }
  group.repeat_at = time + between_repeats;
  group.in_flight = begin(step, wanted, *now, back);
  return false;
}

bool restore_steps::has_left(const independent_group& group) {
  bool is_removed = false;
  const auto is_gone = [&] {
    bool is_moved = false;
    node_.inside().cluster->read([&](const placement::directory& state) {
      const auto* const record = placement::lookup(state.groups, group.id);
      is_removed = record == nullptr;
      is_moved = !is_removed && state.mode != placement::placement_mode::every_node &&
                 !record->counts_on(node_.inside().facts->self);
    });
    return is_removed || is_moved;
  };
  // After a restart, the local view may be older than the group.
  if (!is_gone() || catch_up_with_directory(node_).code != error_code::ok || !is_gone()) {
    return false;
  }
  if (!is_removed) {
    plan_.failed[group.wanted.name] = "it was moved to other nodes during the restore";
  }
  return true;
}

void restore_steps::log_failure(const std::string& group, const std::string& why) {
  // Thousands of groups may fail for one cause, such as a full disk.
  if (!is_stopped_() && std::exchange(last_failure_, why) != why) {
    actors::log_warning("restoring a backup: {}: {}; retrying", group, why);
  }
}

raft::expected<raft::log_index, std::string> restore_steps::still_empty_at(
    const group_status& now) {
  const auto statuses = local_statuses(node_, {now.id});
  const auto* const later = placement::lookup(statuses, now.id);
  const auto why = check_replica_is_empty(node_, states_, now.id, now.name);
  if (why.code != error_code::ok) return raft::unexpected(why.message);
  return later != nullptr ? std::max(later->core.applied, now.core.applied) : now.core.applied;
}

raft::expected<codec::backup_group, std::string> restore_steps::go_to_saved(const std::string& name,
                                                                            raft::group_id id,
                                                                            wanted_state& state) {
  auto saved = backup_.go_to(name);
  if (!saved || !persistence::dependent_keys_of(id)) return saved;
  auto rows = read_dependent_rows(id, backup_.reader());
  if (!rows) return raft::unexpected(rows.error());
  state.dependent = {*std::move(rows), saved->index};
  state.replaces_accounts = plan_.replaces_accounts;
  state.applied = [this, id] {
    const auto statuses = local_statuses(node_, {id});
    const auto* const now = placement::lookup(statuses, id);
    return now != nullptr ? now->core.applied : raft::log_index{};
  };
  return backup_.go_to(name);
}

/// This node is the only voter, so its log is the group's. If the replica has applied all of it
/// and has no data, there is no acknowledged write to lose. The replica itself makes sure that the
/// log has not grown since: that also covers a group which is not closed, because it has no other
/// voter or the cluster is being upgraded.
std::weak_ptr<const void> restore_steps::take_state(restored_group& wanted,
                                                    const group_status& now) {
  wanted_state state{wanted.at, {}, 0, agreed_level(node_), plan_.origin};
  if (!plan_.origin.empty()) {
    if (now.core.applied.is_none()) return {};  // that index would mean "anything may be discarded"
    const auto record = restore_record_of(states_, now.id);
    if (record && record->is_from(plan_.origin)) {
      wanted.at = record->at;
      return {};
    }
    auto why = record ? check_replica_is_empty(node_, states_, now.id, now.name) : record.error();
    if (why.code != error_code::ok) {
      plan_.failed[wanted.name] = std::move(why.message);
      wanted.at = {};
      return {};
    }
    state.empty_at = [&, at = clock::now()]() -> raft::expected<raft::log_index, std::string> {
      if (clock::now() > at + status_age_max) return still_empty_at(now);
      return now.core.applied;
    };
  }
  const auto saved = go_to_saved(wanted.name, now.id, state);
  if (!saved) {
    log_failure(wanted.name, saved.error());
    return {};
  }
  state.saved_term = saved->term;
  state.level_min = backup_.level();
  const auto entry = node_.inside().groups->find(now.id);
  if (!entry) return {};
  state.is_frozen = plan_.freezes && entry->has_channels();
  // Any write would make the replica reject a state with accounts.
  const bool pauses = state.applied && plan_.origin.empty();
  const command_pause paused(pauses ? entry : nullptr);
  const auto taken = install_state(states_, now, state, backup_.reader(), is_stopped_);
  if (!taken) {
    log_failure(wanted.name, taken.error());
    return {};
  }
  while (pauses && !taken->expired() && !is_stopped_()) {
    std::this_thread::sleep_for(std::chrono::milliseconds{2});
  }
  return *taken;
}

std::weak_ptr<const void> restore_steps::begin(restore_step step, restored_group& wanted,
                                               const group_status& now,
                                               const codec::membership_request& back) {
  if (step == restore_step::take_state) return take_state(wanted, now);
  const auto entry = node_.inside().groups->find(now.id);
  if (!entry) return {};
  const auto in_flight = std::make_shared<bool>();
  auto done = [held = in_flight, name = wanted.name](const error& why) mutable {
    held.reset();
    if (why.code == error_code::ok) return;
    actors::log_debug("restoring a backup: group {}: {}", name, why.message);
  };
  const auto change = step == restore_step::stand_alone ? standing_alone(now) : back;
  if (step == restore_step::lead) {
    node_.transfer(entry->exact_name(), to_string(now.core.self), done);
  } else if (change.changes.empty()) {
    return {};  // the last change is not committed yet
  } else {
    node_.inside().backend->change(
        entry->exact_name(), change, step_patience,
        [done](const result& r) mutable { done(r ? error{} : r.error()); });
  }
  return in_flight;
}

}  // namespace troupe::groups
