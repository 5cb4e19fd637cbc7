#include "actors/applying/apply_monitor.hpp"

#include <sys/resource.h>

#include <algorithm>
#include <utility>

#include "actors/applying/handler_call.hpp"
#include "actors/contained.hpp"
#include "actors/kind_counts.hpp"
#include "actors/logging.hpp"
#include "codec/group_name.hpp"

namespace troupe::actors {

using codec::replica_state;

replica_fault replica_facts::fault() const {
  if (is_loading) return {replica_state::loading, {}};
  // A snapshot must neither roll the state back nor end before the entry that halted it.
  if (difference.state == replica_state::diverged) {
    const bool is_suspended = halted.state == replica_state::suspended;
    return {difference.state, {is_suspended ? halted.at.index : applied, {}}};
  }
  if (halted.state != replica_state::healthy) return halted;
  if (difference.state != replica_state::healthy) return {difference.state, {applied, {}}};
  if (!supported.contains(version.active)) {
    return {replica_state::unsupported_version, {applied, {}}};
  }
  if (held && held->keeps_failing()) return {replica_state::stuck, {held->at.index, {}}};
  if (stuck_in == activity::none) return {};
  return {replica_state::stuck, {stuck_in == activity::apply ? next(applied) : applied, {}}};
}

bool replica_facts::spares(entry_id at, const handler_name& in) const {
  const auto found = to_set_aside.find(at);
  return to_skip.contains(at) || (found != to_set_aside.end() && found->second.contains(in.actor));
}

// ---- apply_monitors ----------------------------------------------------------------------------

void apply_monitors::declare(raft::group_id group, version_range supported) {
  const std::scoped_lock lock(guard_);
  declared_[group] = supported;
}

version_range apply_monitors::declared(raft::group_id group) const {
  const std::scoped_lock lock(guard_);
  const auto found = declared_.find(group);
  return found == declared_.end() ? version_range{} : found->second;
}

void apply_monitors::forget(raft::group_id group) {
  faults_.forget(group);
  const std::scoped_lock lock(guard_);
  declared_.erase(group);
}

void apply_monitors::add_changed(raft::group_id group) {
  const std::scoped_lock lock(guard_);
  changed_.push_back(group);
}

std::vector<raft::group_id> apply_monitors::take_changed() {
  const std::scoped_lock lock(guard_);
  return std::exchange(changed_, {});
}

// ---- facts -------------------------------------------------------------------------------------

std::uint64_t apply_monitor::begin(const std::shared_ptr<apply_monitors>& node) {
  std::call_once(attached_, [&] {
    shared_ = node;
    node_ = node.get();
    record([&](replica_facts& f) { f.difference = node->faults().difference(group_); });
  });
  // Of the process: a shard that leaves this node and comes back has a new monitor.
  static std::atomic<std::uint64_t> starts{0};
  const auto start = ++starts;
  update([&](replica_facts& f) {
    f.start = start;
    f.is_loading = true;
    f.supported = node->declared(group_);
    f.checkpoints = {};
    f.halted = {};
    f.halted_in = {};
  });
  return start;
}

replica_facts apply_monitor::facts() const {
  const std::scoped_lock lock(guard_);
  return facts_;
}

void apply_monitor::set_difference(const replica_fault& fault, const replica_facts& seen) {
  if (fault.state == seen.difference.state) return;
  update([&](replica_facts& f) {
    if (f.is_loading || f.start != seen.start || f.kept_at != seen.kept_at) return;
    f.difference = fault;
    if (fault.state == replica_state::diverged) f.kept_at = {};
    if (auto* node = node_.load()) node->faults().record_difference(group_, fault);
  });
}

void apply_monitor::clear_difference() {
  update([&](replica_facts& f) {
    f.difference = {};
    if (auto* node = node_.load()) node->faults().record_difference(group_, {});
  });
}

void apply_monitor::mark_changed() {
  auto* node = node_.load();
  if (node == nullptr || is_listed_.load() || is_listed_.exchange(true)) return;
  node->add_changed(group_);
}

// ---- progress ----------------------------------------------------------------------------------

void apply_monitor::set_awaited(bool is_awaited) {
  is_awaited_.store(is_awaited, std::memory_order_relaxed);
  if (!is_awaited) note_step();
  mark_changed();
}

void apply_monitor::enter(activity what, raft::log_index index) {
  if (what == activity::pooled_query) {
    ++pooled_queries_;
    return;
  }
  inside_.store(what, std::memory_order_relaxed);
  if (what != activity::apply) {
    note_step();
    mark_changed();
  } else if (index > entered_.load(std::memory_order_relaxed)) {
    entered_.store(index, std::memory_order_relaxed);
  }
}

void apply_monitor::leave(activity what) {
  if (what == activity::pooled_query) {
    --pooled_queries_;
  } else {
    inside_.store(activity::none, std::memory_order_relaxed);
  }
}

processor_progress apply_monitor::progress() const {
  const auto inside = inside_.load();
  const bool waits = inside == activity::none && is_awaited_.load();
  return {waits ? activity::apply : inside, entered_.load(), steps_.load()};
}

bool apply_monitor::is_blocked() const {
  const auto inside = inside_.load();
  // Queries follow each other closely; only one that is known to hang counts.
  if (inside == activity::query) return has_requested_ || state() == replica_state::stuck;
  return inside != activity::none;
}

// ---- faults ------------------------------------------------------------------------------------

void apply_monitor::note_exception(std::string_view where, std::string_view what) {
  const auto count = ++exceptions_;
  add_to_kind(codec::kind_named_by(name_), {.exceptions = 1});
  const auto now = clock::now();
  if (now < next_exception_line_.load()) return;
  next_exception_line_ = now + std::chrono::seconds(1);
  log_error("group {}: the processor threw an exception in {} ({} since the start): {}", name_,
            where, count, what);
}

std::map<entry_id, std::uint32_t> apply_monitor::crashes() const {
  auto* node = node_.load();
  return node == nullptr ? std::map<entry_id, std::uint32_t>{} : node->faults().crashes(group_);
}

bool apply_monitor::suspends(entry_id at) const {
  if (const auto now = held(); now && now->is_halted && now->at == at) return true;
  auto* node = node_.load();
  return node != nullptr && node->faults().suspends(group_, at);
}

handler_name apply_monitor::handler_at(entry_id at) const {
  auto* node = node_.load();
  return node == nullptr ? handler_name{} : node->faults().handler_at(group_, at);
}

void apply_monitor::record_crash(activity what, entry_id at,
                                 const handler_site* in) const noexcept {
  auto* node = node_.load();
  if (node == nullptr) return;
  if (what == activity::apply) {
    node->faults().record_crash(group_, at, in);
  } else if (in != nullptr) {
    node->faults().record_query_crash(group_, entered_, *in);
  }
}

// ---- held entries ------------------------------------------------------------------------------

std::optional<held_entry> apply_monitor::held() const {
  if (!is_held_) return std::nullopt;
  const std::scoped_lock lock(guard_);
  return facts_.held;
}

held_entry apply_monitor::hold(held_entry failed, clock::time_point now, clock::duration took) {
  failed.since = now - took;
  failed.failed_at = now;
  update([&](replica_facts& f) {
    if (f.held && f.held->at == failed.at) {
      failed.since = f.held->since;
      failed.batch_end = std::max(failed.batch_end, f.held->batch_end);
      failed.attempts = f.held->attempts + 1;
      failed.is_halted = f.held->is_halted;
    }
    failed.retry_at = now + failed.pause_after(took);
    f.held = failed;
  });
  return failed;
}

bool apply_monitor::pass_hold(raft::log_index index) {
  const auto now = held();
  if (!now || index < now->at.index) return false;
  update([](replica_facts& f) { f.held.reset(); });
  return true;
}

void apply_monitor::halt_held(entry_id at) {
  update([&](replica_facts& f) {
    if (!f.held || f.held->at != at || !f.held->is_skippable || f.held->is_committing) return;
    // The replica is about to skip the entry by itself, or has done so.
    if (f.to_skip.contains(at) || at.index <= f.applied) return;
    f.held->is_halted = true;
    f.halted = {replica_state::suspended, at};
  });
}

bool apply_monitor::begin_commit() {
  if (!is_held_) return true;
  const std::scoped_lock lock(guard_);
  if (!facts_.held) return true;
  facts_.held->is_committing = facts_.halted.state != replica_state::suspended;
  return facts_.held->is_committing;
}

// ---- handlers of durable actors ----------------------------------------------------------------

bool apply_monitor::leave_handler(handler_call& call) {
  const std::scoped_lock lock(handler_guard_);
  if (handler_.load(std::memory_order_relaxed) == &call) {
    handler_.store(nullptr, std::memory_order_relaxed);
  }
  return !call.is_abandoned_;
}

std::optional<running_handler> apply_monitor::current_handler() const {
  const std::scoped_lock lock(handler_guard_);
  const auto* call = handler_.load();
  if (call == nullptr) return std::nullopt;
  return running_handler{call->call_->at(), call->site_.name()};
}

std::optional<handler_name> apply_monitor::abandon(entry_id at) {
  std::unique_lock lock(handler_guard_);
  auto* call = handler_.load();
  if (call == nullptr || call->call_->at() != at) return std::nullopt;
  call->is_abandoned_ = true;
  handler_ = nullptr;
  auto name = call->site_.name();
  // A loop now gets only the CPU time that nothing else needs.
  constexpr int lowest_priority = 19;
  ::setpriority(PRIO_PROCESS, static_cast<id_t>(call->thread_), lowest_priority);
  lock.unlock();

  ++abandoned_calls_;
  inside_ = activity::none;
  is_awaited_ = false;
  has_requested_ = false;
  log_warning("group {}: abandoned {}; its thread remains until this node restarts", name_,
              handler_phrase(name_, name.actor, name.handler).text());
  if (at.index.is_none()) {
    reject_queries(name);
  } else if (auto* node = node_.load()) {
    node->faults().record_hang(group_, at, name);
  }
  update([&](replica_facts& f) {
    f.stuck_in = activity::none;
    f.stuck_handler.reset();
    // A snapshot may have replaced the state meanwhile.
    if (at.index <= f.applied) return;
    f.halted = {replica_state::suspended, at};
    f.halted_in = name;
  });
  return name;
}

void apply_monitor::reject_queries(const handler_name& in) {
  if (auto* node = node_.load()) node->faults().reject_queries(group_, facts().applied, in);
}

std::vector<handler_name> apply_monitor::rejected_queries() const {
  auto* node = node_.load();
  return node == nullptr ? std::vector<handler_name>{} : node->faults().rejected_queries(group_);
}

void apply_monitor::allow_queries(const std::string& actor, raft::log_index index) {
  if (auto* node = node_.load()) node->faults().allow_queries(group_, actor, index);
}

// ---- proposals from apply ----------------------------------------------------------------------

bool apply_monitor::note_proposal_from_apply() {
  if (!has_warned_of_proposal_.exchange(true)) {
    log_warning(
        "group {}: the processor calls propose inside apply. Every replica runs apply, also when "
        "it replays its log, so the command may be applied several times. Never wait for the "
        "result there",
        name_);
  }
  return defers_;
}

void apply_monitor::defer(deferred_proposal proposal) {
  const std::scoped_lock lock(guard_);
  deferred_.push_back(std::move(proposal));
}

void apply_monitor::release_requests() {
  has_requested_ = false;
  std::unique_lock lock(guard_);
  const auto released = std::exchange(deferred_, {});
  lock.unlock();
  for (const auto& proposal : released) contained("a proposal from apply", proposal.send);
}

void apply_monitor::expire_deferred(clock::time_point now) {
  std::unique_lock lock(guard_);
  std::vector<deferred_proposal> expired;
  for (auto& proposal : std::exchange(deferred_, {})) {
    (proposal.deadline > now ? deferred_ : expired).push_back(std::move(proposal));
  }
  lock.unlock();
  if (expired.empty()) return;
  const std::string why =
      "apply waited for the result of propose, which is sent only when apply returns; the "
      "command was not applied. Propose without waiting, or from another thread";
  log_error("group {}: {}", name_, why);
  for (const auto& proposal : expired) {
    call_back(proposal.fail,
              result(raft::unexpected(error{error_code::invalid_argument, why, {}})));
  }
}

}  // namespace troupe::actors
