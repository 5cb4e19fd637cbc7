#include "groups/replicas/watched_replica.hpp"

#include <algorithm>
#include <utility>

#include "actors/logging.hpp"
#include "groups/replicas/problems.hpp"

namespace troupe::groups {
namespace {

using codec::replica_state;

/// The reports that would decide a difference may be this much older than the one that showed it.
constexpr auto open_difference_grace = 2 * watch_interval;
constexpr std::chrono::minutes hook_stuck_after_max{1};
constexpr std::chrono::minutes replies_problem_lasts{10};
/// A replica that diverges again and again is rebuilt ever less often.
constexpr std::chrono::seconds rebuild_pause_min{2};
constexpr std::chrono::seconds rebuild_pause_max{64};

codec::replica_report report_of(raft::group_id group, const actors::replica_facts& facts) {
  const auto fault = facts.fault();
  return {.group = group,
          .start = facts.start,
          .state = fault.state,
          .applied = facts.applied,
          .needs = fault.at.index,
          .needs_term = fault.at.term,
          .version_active = facts.version.active,
          .version_lowest = facts.supported.lowest,
          .version_highest = facts.supported.highest,
          .kept_at = facts.kept_at,
          .rebuilt_at = facts.rebuilt_at,
          .last_skipped = facts.last_skipped,
          .checkpoints = facts.checkpoints.chosen()};
}

}  // namespace

watched_replica::watched_replica(group_entry_ptr entry, raft::node_id self,
                                 clock::duration stuck_after)
    : entry_(std::move(entry)),
      monitor_(*entry_->monitor()),
      self_(self),
      stuck_after_(stuck_after),
      hook_stuck_after_(stuck_after) {}

watched_replica::outcome watched_replica::look(report_table& reports,
                                               const group_placement* placement,
                                               clock::time_point now) {
  monitor_.clear_changed();
  monitor_.expire_deferred(now);
  const bool is_busy = check_progress(now);
  actors::replica_facts facts;
  monitor_.record([&facts](actors::replica_facts& f) {
    facts = f;
    f.checkpoints = {};
  });
  const auto own = reports.publish(report_of(entry_->id(), facts), facts.members.members());
  if (facts.is_loading || !facts.members.contains(self_)) {
    log_change();
    return {.looks_again = is_busy};
  }

  const auto peers = reports.of_peers(entry_->id());
  replica_set all{facts.members, {{self_, &own}}};
  for (const auto& [node, report] : peers) {
    if (facts.members.contains(node)) all.replicas.push_back({node, &report});
  }
  if (placement != nullptr && entry_->is_shard()) {
    all.app_version = placement->version_for(entry_->id(), facts.members);
  }
  check_data(all, facts, now);
  check_replies(all, now);
  // The reports in `all` are out of date if this replica's state has just changed.
  const bool rebuilds = monitor_.state() == own.state && rebuild_peers(all, now);
  const auto advice = advise(all, facts.version.pinned);
  monitor_.record([&advice](actors::replica_facts& f) { f.advice = advice; });
  for (const auto& at : advice.suspended) {
    if (own.state == replica_state::suspended || facts.advice.suspended.contains(at)) continue;
    actors::log_warning("group {}: another node's replica is suspended at entry {} of term {}",
                        entry_->name(), to_string(at.index), to_string(at.term));
  }
  log_change();

  const bool acts = monitor_.state() != replica_state::healthy || advice.version_to_activate != 0;
  return {.wakes_member = acts || rebuilds,
          .looks_again = acts || rebuilds || is_busy || open_since_ || replies_differ_until_ ||
                         !advice.suspended.empty()};
}

bool watched_replica::check_progress(clock::time_point now) {
  const auto before = std::exchange(progress_, monitor_.progress());
  // Time during which the whole process was paused does not count against the processor.
  const auto passed =
      std::min<clock::duration>(now - std::exchange(sampled_at_, now), 2 * watch_interval);
  const bool is_busy = progress_.busy_with != actors::activity::none;
  if (is_busy && progress_.entered == before.entered && progress_.steps == before.steps &&
      before.busy_with != actors::activity::none) {
    stalled_for_ += passed;
  } else if (const auto took = std::exchange(stalled_for_, {});
             before.busy_with == actors::activity::hook) {
    hook_stuck_after_ =
        std::max(hook_stuck_after_, std::min<clock::duration>(2 * took, hook_stuck_after_max));
  }
  const bool is_hook = progress_.busy_with == actors::activity::hook;
  const bool is_stuck = stalled_for_ >= (is_hook ? hook_stuck_after_ : stuck_after_);
  const auto handler = is_stuck ? monitor_.current_handler() : std::nullopt;
  monitor_.record([&](actors::replica_facts& f) {
    f.stuck_handler = handler;
    f.stuck_in = is_stuck ? progress_.busy_with : actors::activity::none;
    f.waits_for_request = is_stuck && monitor_.has_requested();
  });
  return is_busy;
}

void watched_replica::check_data(const replica_set& all, const actors::replica_facts& facts,
                                 clock::time_point now) {
  const auto set = [&](replica_state state, raft::log_index at) {
    monitor_.set_difference({state, {at, {}}}, facts);
  };
  // A difference without an index is the content checker's, and only that can end it.
  const bool is_first = !std::exchange(has_checked_data_, true);
  if (is_first && facts.difference == actors::replica_fault{replica_state::no_majority, {}}) {
    entry_->set_differs(difference{{}, false, true});
  }
  if (is_superseded(all)) return set(replica_state::diverged, facts.applied);
  if (is_keep_finished(all)) {
    entry_->set_differs(std::nullopt);
    monitor_.update([](actors::replica_facts& f) { f.kept_at = {}; });
    return;
  }
  // Only a rebuild or an operator ends these states.
  if (all.own().state == replica_state::diverged ||
      all.own().state == replica_state::applied_skipped) {
    return open_since_.reset();
  }
  const auto digests = compare_digests(all, facts.difference.at.index);
  const bool is_known = std::exchange(has_logged_difference_, !digests.differing.empty());
  for (const auto node : is_known ? std::vector<raft::node_id>{} : digests.differing) {
    actors::log_error("group {}: this node and node {} hold different data at entry {}",
                      entry_->name(), to_string(node), to_string(digests.at));
  }
  const bool is_open = digests.outcome == digest_outcome::open;
  open_since_ = is_open ? std::optional(open_since_.value_or(now)) : std::nullopt;

  // The content checker compares whole states, and so also finds what no apply has caused.
  const auto content = facts.kept_at.is_none() ? entry_->differs() : std::nullopt;
  if (digests.outcome == digest_outcome::outvoted) return set(replica_state::diverged, digests.at);
  if (content && content->is_ours) return set(replica_state::diverged, content->at);
  if (content && content->has_no_majority) return set(replica_state::no_majority, {});
  if (!is_open) return set(replica_state::healthy, {});
  if (now - *open_since_ >= open_difference_grace) set(replica_state::no_majority, digests.at);
}

void watched_replica::check_replies(const replica_set& all, clock::time_point now) {
  if (const auto at = replies_differ_at(all); at > replies_differ_at_) {
    replies_differ_at_ = at;
    if (!std::exchange(replies_differ_until_, now + replies_problem_lasts)) {
      actors::log_warning(
          "group {}: the replicas store the same data but returned different responses up to "
          "entry {}",
          entry_->name(), to_string(at));
    }
  }
  if (replies_differ_until_ && now >= *replies_differ_until_) replies_differ_until_.reset();
  monitor_.record([this](actors::replica_facts& f) {
    f.replies_differ_at = replies_differ_until_ ? replies_differ_at_ : raft::log_index{};
  });
}

bool watched_replica::rebuild_peers(const replica_set& all, clock::time_point now) {
  const auto waiting = replicas_to_rebuild(all);
  for (const auto node : waiting) {
    auto& pace = rebuilds_[node];
    if (now < pace.last + pace.pause) continue;
    const bool is_recent = now < pace.last + 4 * rebuild_pause_max;
    pace = {now, std::clamp<clock::duration>(is_recent ? 2 * pace.pause : clock::duration{},
                                             rebuild_pause_min, rebuild_pause_max)};
    entry_->set_to_heal(node);
    break;  // the member takes one at a time
  }
  return !waiting.empty();
}

void watched_replica::log_change() {
  const auto state = monitor_.state();
  if (state == logged_ || state == replica_state::loading) return;
  logged_ = state;
  if (const auto fault = fault_of(entry_->name(), monitor_.facts())) {
    actors::log_error("group {}: {}", entry_->name(), fault->message);
  } else {
    actors::log_info("group {}: this replica is healthy again", entry_->name());
  }
}

}  // namespace troupe::groups
