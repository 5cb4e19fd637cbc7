// The parts of run_engine by which a strict run owns its children; see "Ownership" in
// docs/internals/durable.md.
#include <charconv>
#include <memory>

#include "codec/feature.hpp"
#include "durable/encoding/value_codec.hpp"
#include "durable/encoding/value_reader.hpp"
#include "durable/workflow/held_children.hpp"
#include "durable/workflow/run_engine.hpp"
#include "durable/workflow/step_search.hpp"

namespace troupe::durable {

namespace {

/// A shorter wait for children is part of an ordinary restart.
constexpr std::int64_t restart_wait_report_ms = 3'600'000;

/// In one pass for all kinds, because each result of thousands of steps may ask this.
bool has_running_step(journal& of, bool counts_calls) {
  return first_pending_step(of, [&](const journal_step& one) {
           const auto kind = one.request.kind;
           return kind == step_kind::effect || kind == step_kind::child ||
                  (counts_calls && kind == step_kind::call && !awaits_other_run(one.request));
         }) != 0;
}

/// For a held child that its parent will never undo. A stopped one undoes itself after a release,
/// which a termination must prevent.
parent_order last_order_of(const journal& parent) {
  const bool terminates = parent.header().has(run_mark::rules_8) && parent.totals().is_terminated;
  return terminates ? parent_order::terminate : parent_order::release;
}

}  // namespace

marked_name::marked_name(std::string_view text)
    : name(text.substr(0, text.find_first_of(start_mark::all))), marks(text.substr(name.size())) {}

child_bond marked_name::bond() const {
  if (has(start_mark::detached)) return child_bond::detached;
  return has(start_mark::owned) ? child_bond::owned : child_bond::ordinary;
}

std::uint32_t marks_in(std::string_view report) {
  std::uint32_t marks = 0;
  std::from_chars(std::to_address(report.begin()), std::to_address(report.end()), marks);
  return marks;
}

step_number undone_step_in(std::string_view arguments) {
  const auto number = decode_value<step_number>(arguments);
  return number ? *number : 0;
}

// ---- as an owner -------------------------------------------------------------------------------

bool run_engine::stops_everything() const {
  return is_strict() &&
         (journal_.header().has(run_mark::undoing) || state_.phase == run_phase::failed);
}

void run_engine::note_undoing() {
  auto& header = journal_.header();
  if (!backend_.supports(codec::feature::strict_runs) || header.has(run_mark::undoing)) return;
  header.mark(run_mark::undoing);
  if (is_strict()) review_steps();
}

bool run_engine::has_lost_work() {
  if (has_rules_8()) return journal_.header().has(run_mark::undoing);
  if (journal_.header().has(run_mark::lost_work | run_mark::undoing)) return true;
  const auto cancelled_at = journal_.cancellation().number;
  for (step_number number = 1; cancelled_at != 0 && number <= journal_.totals().steps; ++number) {
    const auto& step = journal_.step(number);
    if (step.request.kind != step_kind::effect || step.has(record_flag::shielded)) continue;
    const bool is_cut = step.state == step_state::uncertain || step.state == step_state::abandoned;
    if (step.state == step_state::pending || (is_cut && step.ended.number > cancelled_at)) {
      return true;
    }
  }
  return false;
}

bool run_engine::undo_if_work_is_lost() {
  if (!is_strict() || !has_lost_work()) return false;
  if (journal_.header().has(run_mark::must_undo)) {
    become_stuck(
        "the function has ended without undoing its steps, although the run was cancelled");
  } else {
    demand_undo();
  }
  return true;
}

/// A journal keeps its first cancellation, because replays depend on its place.
void run_engine::demand_undo() {
  auto& header = journal_.header();
  header.mark(run_mark::must_undo | run_mark::undoing);
  header.ended_ms = 0;
  header.awaited.clear();
  if (state_.phase != run_phase::running) set_phase(run_phase::running);
  show_error(cancelled_error);
  if (journal_.cancellation().number == 0) {
    journal_.append({.kind = record_kind::cancellation, .time_ms = backend_.now_ms()});
  }
  review_steps();
  replay_to_undo();
}

void run_engine::note_left_work() {
  journal_.header().mark(run_mark::left_work);
  journal_.header().mark(run_mark::undone, false);
}

void run_engine::note_undo_outcome(bool has_undone, bool has_left_work) {
  journal_.header().mark(run_mark::undone, has_undone);
  if (has_left_work || journal_.header().has(run_mark::left_work)) note_left_work();
}

bool run_engine::may_undo_children() const {
  return is_unfinished() || journal_.header().has(run_mark::held);
}

std::uint32_t run_engine::note_child_end(const child_link& child, std::uint32_t marks,
                                         step_number number) {
  const bool is_held = (marks & run_mark::held) != 0;
  const bool has_left_work = (marks & run_mark::left_work) != 0;
  // The function may have ended, and then never sees this result.
  if (has_left_work) note_left_work();
  if ((marks & run_mark::busy) != 0) {
    if (number != 0) {
      keep_earlier_child(backend_, child, !journal_.step(number).has(record_flag::shielded));
      const auto& step = journal_.step(number);
      if (has_rules_8() && (step.is_cancelled || step.has(record_flag::given_up))) {
        halt_child(child);
      }
      review_children();  // a cancellation has come too late for it, but not for what it has left
    }
  } else if (is_held && number != 0 && may_undo_children()) {
    hold_child(backend_, journal_.header(), child);
  } else if (is_held) {
    send_order(child, last_order_of(journal_));
  }
  return (is_held ? record_flag::held : 0) | (has_left_work ? record_flag::left_work : 0) |
         ((marks & run_mark::undone) != 0 ? record_flag::undone : 0);
}

encoded_outcome run_engine::note_child_settled(const child_link& child, bool is_of_this_journal) {
  note_earlier_child_end(child.id);
  if (is_of_this_journal && may_undo_children()) {
    hold_child(backend_, journal_.header(), child);
  } else {
    send_order(child, last_order_of(journal_));
  }
  return save_if_marked();
}

bool run_engine::note_earlier_child_end(std::string_view id) {
  const bool was_cancelled = end_earlier_child(backend_, id);
  const auto last = journal_.totals().steps;
  if (stops_everything() && journal_.totals().pending.contains(last) &&
      journal_.step(last).request.kind == step_kind::sleep) {
    review_step(last);
  }
  return was_cancelled;
}

bool run_engine::waits_for_children(const journal_step& step) const {
  if (is_stopping_step(step)) return !has_stopped() || awaits_turn() || child_with_left_work() != 0;
  return step.request.kind == step_kind::sleep && step.request.name == children_wait_name &&
         stops_everything() && has_earlier_children(backend_);
}

bool run_engine::has_running_children() const {
  return has_pending(step_kind::child) || has_earlier_children(backend_);
}

bool run_engine::postpones_restart() {
  if (!is_strict() || !has_running_children()) return false;
  journal_.header().mark(run_mark::awaits_children);
  if (backend_.supports(codec::feature::workflow_rules)) {
    journal_.header().ended_ms = backend_.now_ms() + restart_wait_report_ms;
    show_restart_wait();
  } else {
    show_error(
        "the run restarts once its children, and theirs, have ended; detach a child that must "
        "outlive a restart");
  }
  return true;
}

void run_engine::show_restart_wait() {
  auto child = any_earlier_child(backend_);
  if (const auto number = first_pending(step_kind::child); number != 0) {
    const auto& request = journal_.step(number).request;
    child = std::string(request.type).append("/").append(request.key);
  }
  show_error("the run restarts once its children, and theirs, have ended, and waits for " +
             printable(child) + "; detach a child that must outlive a restart");
}

/// It is repeated, because the shard's status names only the run that was written last.
void run_engine::report_long_wait() {
  auto& header = journal_.header();
  if (!header.has(run_mark::awaits_children) || header.ended_ms > backend_.now_ms() ||
      !backend_.supports(codec::feature::workflow_rules) || state_.phase != run_phase::running) {
    return;
  }
  header.mark(run_mark::waits_long);
  header.ended_ms = backend_.now_ms() + restart_wait_report_ms;
  show_restart_wait();
}

void run_engine::end_restart_wait() {
  auto& header = journal_.header();
  if (!header.has(run_mark::awaits_children)) return;
  header.mark(run_mark::awaits_children | run_mark::waits_long, false);
  if (is_unfinished()) header.ended_ms = 0;
  if (state_.phase == run_phase::running) show_error({});
}

void run_engine::restart_if_idle() {
  const bool is_running = state_.phase == run_phase::running;
  if (!journal_.header().has(run_mark::awaits_children) || (is_running && has_running_children())) {
    return;
  }
  end_restart_wait();
  if (is_running) proceed(record_kind::result, {});
}

bool run_engine::review_other_children() {
  const auto& totals = journal_.totals();
  auto& header = journal_.header();
  const auto cancels = has_rules_8() ? parent_order::halt : parent_order::cancel;
  const auto order = totals.is_terminated ? parent_order::terminate : cancels;
  const auto stop = [&](const child_link& child) {
    if (is_strict()) header.mark(run_mark::lost_work);
    send_order(child, order);
  };
  const auto cancelled = stops_everything() ? child_reach::uncancelled : child_reach::unshielded;
  // With rules 8, a cancelled run may still complete, and then needs its completed children.
  const bool stops = totals.is_terminated || stops_everything() ||
                     (totals.cancellation.number != 0 && !has_rules_8());
  if (stops &&
      stop_earlier_children(backend_, totals.is_terminated ? child_reach::all : cancelled, stop)) {
    return true;
  }
  const auto frees = last_order_of(journal_);
  return is_strict() &&
         release_children(backend_, may_undo_children() ? &header : nullptr,
                          [&](const child_link& child) { send_order(child, frees); });
}

/// A review that is in progress ends with them anyway.
void run_engine::review_children() {
  if (is_strict() && journal_.header().review_from == 0 && review_other_children()) {
    journal_.header().review_from = journal_.totals().steps + 1;
  }
}

// ---- as an owned child -------------------------------------------------------------------------

bool run_engine::has_running_work() const {
  return has_running_step(journal_, false) || has_earlier_effects() ||
         has_earlier_children(backend_);
}

bool run_engine::is_active() const {
  return (has_rules_8() && has_running_step(journal_, true)) || has_running_work();
}

bool run_engine::has_work_to_undo() {
  return state_.phase == run_phase::completed && !journal_.totals().is_terminated &&
         (journal_.header().has(run_mark::has_undo) || has_held_children(backend_) || is_active());
}

/// A child with nothing to undo is not held, and costs its owner no row and no further message.
void run_engine::hold_for_owner() {
  auto& header = journal_.header();
  if (!header.has(run_mark::owned) || !has_work_to_undo()) return;
  header.mark(run_mark::held);
  header.mark(run_mark::busy, is_active());
}

bool run_engine::refuses_restart(bool has_undo_steps) {
  const auto& header = journal_.header();
  if (!header.has(run_mark::owned) || (!has_undo_steps && !has_held_children(backend_))) {
    return false;
  }
  if (journal_.cancellation().number != 0 && !header.has(run_mark::must_undo)) {
    demand_undo();
  } else {
    become_stuck(
        "a child cannot restart while it has something to undo, because its parent may still "
        "need that; detach it");
  }
  return true;
}

std::optional<std::string> run_engine::reported_error() const {
  if (state_.phase == run_phase::failed) return state_.error;
  if (is_unfinished()) return std::string(cancelled_error);  // see run_mark::stopped
  if (journal_.totals().is_terminated && journal_.header().has(run_mark::must_undo)) {
    return name() + " was terminated before it could be undone";
  }
  return std::nullopt;
}

std::uint32_t run_engine::reported_marks() const {
  const auto& header = journal_.header();
  const bool is_rejected = backend_.supports(codec::feature::workflow_rules) &&
                           state_.phase == run_phase::failed && !journal_.totals().is_terminated &&
                           !header.has(run_mark::left_work);
  return (is_rejected ? run_mark::rejected : 0) |
         (header.marks & (run_mark::held | run_mark::busy | run_mark::undone | run_mark::left_work |
                          run_mark::stopped));
}

void run_engine::settle_if_idle() {
  auto& header = journal_.header();
  if (!header.has(run_mark::busy) || is_unfinished() || is_active()) return;
  header.mark(run_mark::busy, false);
  report_settled();
}

void run_engine::end_hold() {
  auto& header = journal_.header();
  if (!header.has(run_mark::held)) return;
  if (header.has(run_mark::busy)) report_settled();
  header.mark(run_mark::owned | run_mark::held | run_mark::busy, false);
  review_children();
}

encoded_outcome run_engine::obey(parent_order order) {
  const bool is_held = journal_.header().has(run_mark::held);
  if (order == parent_order::release) {
    // Its parent's tenant is being removed, so nothing would end a later hold.
    if (has_rules_8() && is_unfinished() && !is_held) {
      journal_.header().mark(run_mark::owned, false);
    }
    // An earlier cancellation may still be undoing it. Its end then needs no report.
    is_unfinished() ? release_stopped() : end_hold();
    return save_if_marked();
  }
  if (order == parent_order::stop || order == parent_order::halt) {
    return stop_for_owner(order == parent_order::halt);
  }
  if (order == parent_order::terminate) {
    if (!is_unfinished() && !is_held) return unchanged();
    if (is_unfinished() || has_steps_to_stop()) terminate_steps();
    if (is_unfinished()) fail(std::string(terminated_with_parent));
    end_hold();  // the parent may never get the report that says so
    return save();
  }
  if (is_unfinished()) return cancel();
  // With nothing to stop, it is undone only when its parent asks, at its place in the order.
  if (!journal_.header().has(run_mark::busy) || !has_work_to_undo()) return unchanged();
  demand_undo();
  return save();
}

encoded_outcome run_engine::undo_for(std::uint64_t request_id, std::string_view tag) {
  auto& header = journal_.header();
  header.parent.id = request_id;
  header.parent.tag = tag;
  header.mark(run_mark::owned | run_mark::held | run_mark::busy | run_mark::stopped, false);
  if (has_work_to_undo()) {
    demand_undo();
  } else if (!is_unfinished()) {
    if (state_.phase == run_phase::completed && journal_.totals().is_terminated) {
      header.mark(run_mark::must_undo);  // see reported_error()
      note_left_work();
    }
    report_to_parent();
    review_children();
  }
  return save();
}

}  // namespace troupe::durable
