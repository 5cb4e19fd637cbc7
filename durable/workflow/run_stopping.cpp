// The parts of run_engine for a journal with run_mark::rules_8: which responses are rejections, and
// how a tree of runs stops before any of it is undone; see "Stopping a tree" in
// docs/internals/durable.md.
//
// A child that fails by its own rejection undoes itself without waiting for its siblings, and its
// parent receives the failure once nothing runs in it. A stopped child ends only after the shields
// in its tree, so a shield there must not await it as another run.
#include "durable/reply_texts.hpp"
#include "durable/workflow/run_engine.hpp"

namespace troupe::durable {

namespace {

/// For a child that has failed. A function reports such effects only if it has undone something,
/// but a child's parent may refund or replace its work all the same.
void report_effects_in_doubt(journal& child, context_backend& backend) {
  if (child.cancellation().number == 0 ||
      child.header().has(run_mark::undone | run_mark::must_undo)) {
    return;
  }
  for (step_number number = 1; number <= child.totals().steps; ++number) {
    const auto& step = child.step(number);
    if (step.request.kind != step_kind::effect || step.state != step_state::uncertain ||
        step.has_never_run() || step.is_cancelled) {
      continue;
    }
    // The journal does not show whether a cleanup step was for this one.
    backend.add_dead_letter(step.request.name,
                            describe_step(number, step.request) +
                                " may have taken effect; check whether it must be reversed");
  }
}

}  // namespace

std::string_view word_of(parent_order order) {
  if (order == parent_order::release) return release_word;
  if (order == parent_order::stop) return stop_word;
  return order == parent_order::halt ? halt_word : std::string_view();
}

parent_order order_in(std::string_view word, parent_order otherwise) {
  for (const auto order : {parent_order::release, parent_order::stop, parent_order::halt}) {
    if (word == word_of(order)) return order;
  }
  return otherwise;
}

// ---- outcomes ----------------------------------------------------------------------------------

/// A run's failure counts as a rejection only if that run says so. Whatever else can fail a step
/// then makes the run stuck without being listed here.
step_outcome run_engine::outcome_of(step_number number, const error& failure,
                                    std::uint32_t marks) const {
  constexpr step_outcome rejected{step_state::failed};
  constexpr step_outcome trouble{step_state::failed, record_flag::threw};
  const auto& request = journal_.step(number).request;
  const auto reports = [&](std::uint32_t mark) { return (marks & mark) != 0; };
  const bool is_ok = failure.code == error_code::ok;
  if (failure.code == error_code::outcome_unknown) return {step_state::uncertain};
  if (marks == 0 && (failure.message == purged_request || failure.message == deleted_receiver)) {
    return {trouble.how, trouble.flags | record_flag::not_begun};
  }
  if (undoes_child(request)) {
    // A shard that has yet to reach level 8 reports only the error.
    const bool is_undone = reports(run_mark::rejected) || failure.message == cancelled_error;
    return (is_ok || is_undone) && !reports(run_mark::left_work) ? step_outcome{} : trouble;
  }
  if (is_ok) return {};
  if (reports(run_mark::left_work)) return trouble;
  if (request.kind == step_kind::child && reports(run_mark::stopped)) {
    return {step_state::abandoned};
  }
  if (request.kind == step_kind::child || detaches_child(request) || awaits_other_run(request)) {
    return reports(run_mark::rejected) ? rejected : trouble;
  }
  // No code of a user runs in a workflow's handlers, so this is a full queue of signals.
  const auto& types = backend_.active_schema().actors;
  const auto receiver = types.find(request.type);
  const bool is_of_run = receiver != types.end() && receiver->second.is_workflow;
  return is_of_run && failure.code == error_code::too_large ? trouble : rejected;
}

/// Undo and cleanup steps are shielded, and no step starts after one that has not succeeded.
bool run_engine::is_final_step(const std::vector<step_number>& steps) const {
  return has_rules_8() && steps.size() == 1 && steps.front() == journal_.totals().steps &&
         journal_.step(steps.front()).has(record_flag::shielded);
}

void run_engine::report_lost_steps(bool has_refused) {
  const auto cancelled_at = journal_.cancellation().number;
  if (!has_rules_8() || cancelled_at == 0) return;
  std::string first;
  std::size_t others = 0;
  for (step_number number = 1; number <= journal_.totals().steps; ++number) {
    const auto& step = journal_.step(number);
    const auto kind = step.request.kind;
    if ((kind != step_kind::effect && kind != step_kind::child) || step.is_cancelled ||
        step.has(record_flag::shielded | record_flag::given_up)) {
      continue;
    }
    const bool is_cut = step.state == step_state::uncertain || step.state == step_state::abandoned;
    if (step.state != step_state::pending && (!is_cut || step.ended.number < cancelled_at)) {
      continue;
    }
    if (first.empty()) {
      first = "stopped " + describe_step(number, step.request);
    } else {
      ++others;
    }
  }
  if (first.empty() && !has_refused) return;
  if (others != 0) first += " and " + std::to_string(others) + " other steps";
  if (has_refused) first.append(first.empty() ? "" : ", and ").append("kept a step from starting");
  backend_.add_dead_letter("run",
                           "a cancellation came too late to undo the run, but has " + first +
                               "; check whether that work is still needed, and await such steps");
}

// ---- as an owner -------------------------------------------------------------------------------

void run_engine::give_up_child(step_number number) {
  const auto& step = journal_.step(number);
  if (step.state == step_state::pending) return stop_child(number, false);
  halt_child({step.request.type, step.request.key, id_of_child(number)});
}

void run_engine::halt_child(const child_link& child) {
  if (mark_as_stopped(backend_, child)) send_order(child, parent_order::halt);
}

// ---- the sleep before the undo steps -----------------------------------------------------------

bool run_engine::is_stopping_step(const journal_step& step) const {
  return has_rules_8() && step.request.kind == step_kind::sleep &&
         step.request.name == stopping_name;
}

/// A run that completes undoes only the children that it has given up, and its other steps go on.
bool run_engine::has_stopped() const {
  return stops_everything() ? !is_active() : !has_stopped_children(backend_);
}

bool run_engine::awaits_turn() const {
  return stops_everything() && journal_.header().has(run_mark::stopped);
}

step_number run_engine::child_with_left_work() const {
  if (!journal_.header().has(run_mark::left_work)) return 0;
  for (step_number number = 1; number <= journal_.totals().steps; ++number) {
    if (journal_.step(number).has(record_flag::left_work)) return number;
  }
  return 0;
}

void run_engine::review_stopping() {
  const auto last = journal_.totals().steps;
  if (!has_rules_8() || state_.phase != run_phase::running ||
      !journal_.totals().pending.contains(last) || !is_stopping_step(journal_.step(last)) ||
      !has_stopped()) {
    return;
  }
  if (const auto child = child_with_left_work(); child != 0) {
    return stick(describe_step(child, journal_.step(child).request) +
                 " has left work that cannot be undone, so no undo step has run; undo the work of "
                 "both runs by hand, and terminate this one");
  }
  if (!awaits_turn()) return review_step(last);
  auto& header = journal_.header();
  if (header.has(run_mark::busy)) {
    header.mark(run_mark::busy, false);
    report_settled();
  } else if (!header.has(run_mark::held)) {
    header.mark(run_mark::held);
    report_to_parent();
  }
}

// ---- as an owned child -------------------------------------------------------------------------

encoded_outcome run_engine::stop_for_owner(bool reopens) {
  auto& header = journal_.header();
  if (!is_unfinished() && !(reopens && header.has(run_mark::busy) && has_work_to_undo())) {
    return unchanged();
  }
  // A parent repeats the order at many occasions. That must not undo a child that has since got
  // stuck in a shield, as a second cancellation would.
  if (header.has(run_mark::stopped)) return unchanged();
  header.mark(run_mark::stopped, header.has(run_mark::owned));
  if (!is_unfinished()) {
    demand_undo();
  } else if (journal_.cancellation().number == 0 ||
             (state_.phase == run_phase::stuck && can_undo())) {
    return cancel();
  }
  return save();
}

void run_engine::release_stopped() {
  auto& header = journal_.header();
  if (!has_rules_8() || !header.has(run_mark::stopped)) return;
  header.mark(run_mark::stopped, false);
  if (!header.has(run_mark::held) || header.has(run_mark::busy)) return;
  header.mark(run_mark::owned | run_mark::held, false);
  header.parent.id = 0;  // its request has had its response
}

bool run_engine::has_reported() const {
  return !is_unfinished() && !journal_.header().has(run_mark::owes_report);
}

void run_engine::report_if_owed() {
  auto& header = journal_.header();
  if (!header.has(run_mark::owes_report)) return;
  const bool is_terminated = journal_.totals().is_terminated;
  if (is_active() && !is_terminated && !header.is_deleted) return;
  if (is_terminated || is_active()) note_left_work();  // an attempt may still take effect
  header.mark(run_mark::owes_report, false);
  if (!header.has(run_mark::left_work)) report_effects_in_doubt(journal_, backend_);
  report_to_parent();
}

}  // namespace troupe::durable
