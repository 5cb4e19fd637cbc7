// The parts of a replay that stop a cancelled function or step, and that run the undo and cleanup
// steps of a journal from before rules 8.
#include <algorithm>
#include <array>
#include <ranges>
#include <utility>

#include "codec/feature.hpp"
#include "durable/effects/retry_stop.hpp"
#include "durable/workflow/replay.hpp"
#include "troupe/workflow.hpp"

namespace troupe::durable {

namespace {

/// A function that catches this many does not mean to stop.
constexpr std::size_t cancellation_errors_max = 100;

constexpr std::string_view stopped_outside_shield =
    "a shield waits for a step that began outside it, and the cancellation has stopped that step; "
    "start it inside the shield";

bool is_deadline(const step_request& request) {
  return request.kind == step_kind::sleep && request.name == deadline_name;
}

/// Under the rule `interrupt`, code may catch a cancellation as either.
struct interruption : step_failed, run_cancelled {
  interruption() : step_failed(std::string(cancelled_error)) {}
};

}  // namespace

bool does_work(const step_request& request) {
  if (awaits_other_run(request)) return false;
  const auto kind = request.kind;
  return kind == step_kind::call || kind == step_kind::effect || kind == step_kind::child;
}

bool needs_undoing(const journal_step& step) {
  if (step.state == step_state::failed) return step.has(record_flag::may_have_run);
  return !step.has_never_run();
}

pass_result replay::cancelled_pass() {
  return {.how = pass_result::end::failed, .text = run_cancelled().what()};
}

// ---- cancellation ------------------------------------------------------------------------------

/// The steps that were recorded before the cancellation are the same in each pass.
bool replay::refuses_steps() const {
  // A refused send dooms the run but cannot throw, so the function must not go on to a shield.
  const bool owes_exception =
      store_.has_rules_8() && has_refused_send_ && !has_thrown_cancelled_ && !has_function_ended_;
  return store_.is_stopping() && (shields_ == 0 || owes_exception) &&
         uses_.size() >= journal_.totals().steps_before_cancellation;
}

bool replay::outlasts_cancellation(step_number number) const {
  if (number == 0) return false;
  const auto& use = uses_[number - 1];
  if (shields_ != 0 || use.is_shielded || use.is_returned) return true;
  const auto& request = journal_.step(number).request;
  return does_work(request) && (request.kind != step_kind::child || store_.is_stopping());
}

bool replay::is_interruptible(std::span<const step_number> steps) const {
  return !has_thrown_cancelled_ &&
         std::ranges::none_of(steps, [&](auto number) { return outlasts_cancellation(number); });
}

bool replay::is_ended_by_cancellation(step_number number) const {
  const auto& recorded = journal_.step(number);
  if (!store_.is_stopping() || uses_[number - 1].is_shielded) return false;
  const auto cancelled_at = journal_.cancellation().number;
  const bool is_uncertain = recorded.state == step_state::uncertain;
  if (store_.has_rules_8()) {
    // A pass before the cancellation may have thrown this step's step_uncertain.
    if (is_uncertain && uses_[number - 1].is_cancelled) {
      return std::max(recorded.ended.number, last_consumed_) >= cancelled_at;
    }
    if (recorded.state == step_state::abandoned || is_trouble(recorded)) return true;
  }
  return is_uncertain && recorded.ended.number > cancelled_at;
}

void replay::see_cancellation() {
  if (store_.is_stopping()) {
    std::vector<step_number> in_flight;
    for (const auto number : journal_.totals().pending.first(SIZE_MAX)) {
      if (number > uses_.size() || uses_[number - 1].is_shielded) continue;
      if (does_work(journal_.step(number).request)) in_flight.push_back(number);
    }
    if (!in_flight.empty()) end_pass({.awaited = std::move(in_flight)});
  }
  // Undoing would refund what the shield has shipped.
  if (store_.has_rules_8() && shields_ != 0 && !has_thrown_cancelled_ && !has_refused_send_) {
    auto last = static_cast<step_number>(uses_.size());
    while (last != 0 && is_deadline(journal_.step(last).request)) --last;
    if (last != 0 && uses_[last - 1].is_shielded) {
      end_pass({.how = pass_result::end::stuck, .text = std::string(stopped_outside_shield)});
    }
  }
  has_thrown_cancelled_ = true;
  has_unseen_refusal_ = false;
  consume(journal_.cancellation());
}

void replay::throw_cancellation() {
  is_throwing_ = true;
  if (logs_cancellations) log(cancellation_line);
  if (!store_.is_stopping()) throw interruption();
  if (++cancellation_errors_ > cancellation_errors_max) end_pass(cancelled_pass());
  throw run_cancelled();
}

/// If the journal has further steps, the pass has diverged, or an earlier one has done this.
pass_result replay::cancel_steps(pass_result ended) {
  if (uses_.size() < recorded_steps_) return ended;
  for (step_number number = 1; number <= uses_.size(); ++number) {
    if (!uses_[number - 1].is_cancelled) continue;
    // Such a step ends at once. The timer continues a run that awaits nothing.
    if (journal_.step(number).awaits_permit()) ended.awaited.clear();
    store_.cancel_step(number);
  }
  return ended;
}

// ---- undo and cleanup steps --------------------------------------------------------------------

void replay::begin_undoing() {
  if (!std::exchange(has_begun_undoing_, true)) stop_waiting_effects();
}

/// No forward step may begin once undoing has. In a strict run, none gets a retry either.
void replay::stop_waiting_effects() {
  if (uses_.size() < recorded_steps_ || !store_.backend.supports(codec::feature::safe_undo)) return;
  for (const auto number : journal_.totals().pending.first(SIZE_MAX)) {
    const auto& step = journal_.step(number);
    if (step.awaits_permit() || store_.is_strict()) {
      store_.stop_retries(number);
    } else if (step.request.kind == step_kind::effect && !step.is_cancelled) {
      store_.backend.effect({.name = std::string(retry_stop_name)},
                            std::to_string(step.id).append(only_if_queued));
    }
  }
}

pass_result replay::run_final_steps(pass_result ended) {
  using end = pass_result::end;
  if (ended.how == end::waiting) return ended;
  shields_ = 1;
  has_function_ended_ = true;
  // A destructor's step may not have started, and a sleep or signal counts once it is returned.
  std::erase_if(undos_, [&](const undo_step& undo) {
    return undo.undone > uses_.size() ||
           (!does_work(journal_.step(undo.undone).request) && !uses_[undo.undone - 1].is_returned);
  });
  if (store_.has_rules_8()) return end_by_rules_8(std::move(ended));
  const bool has_returned = ended.how == end::completed;
  if (ended.how == end::failed || (has_returned && has_thrown_cancelled_)) {
    return undo_steps(std::move(ended));
  }
  const auto bytes_max = store_.backend.supports(codec::feature::large_results)
                             ? run_result_bytes_max
                             : level_4_result_bytes_max;
  const bool will_be_stuck = has_returned && ended.text.size() > bytes_max;
  if (will_be_stuck || clean_up(store_.is_stopping() && is_exposed())) return ended;
  return undo_steps(cancelled_pass());
}

bool replay::is_exposed() const {
  if (has_thrown_cancelled_ || has_unseen_refusal_ || journal_.header().has(run_mark::must_undo)) {
    return true;
  }
  bool is_in_shield = false;
  for (step_number number = 1; number <= uses_.size(); ++number) {
    const auto& step = journal_.step(number);
    const auto& use = uses_[number - 1];
    if (step.request.kind == step_kind::child && use.is_returned && !use.is_shielded &&
        step.ended.number > journal_.cancellation().number) {
      return true;
    }
    if (!is_deadline(step.request)) is_in_shield = use.is_shielded;
  }
  // Only a child's end before the cancellation counts, so that each pass decides alike.
  const auto changes_nothing = [&](const undo_step& undo) {
    const auto& step = journal_.step(undo.undone);
    return runs_after_success(undo) ||
           (!undo.is_own && step.state != step_state::pending && !step.has(record_flag::held) &&
            step.ended.number < journal_.cancellation().number);
  };
  return !is_in_shield && !std::ranges::all_of(undos_, changes_nothing);
}

bool replay::has_undo_steps() const {
  return std::ranges::any_of(undos_, [&](const undo_step& undo) {
    if (!undo.is_own || runs_after_success(undo)) return false;
    const auto& step = journal_.step(undo.undone);
    return !step.has(record_flag::undone) && needs_undoing(step);
  });
}

bool replay::has_left_work() const {
  if (store_.has_rules_8()) return false;  // such a run is stuck instead
  for (step_number number = 1; number <= journal_.totals().steps; ++number) {
    if (journal_.step(number).has(record_flag::left_work)) return true;
  }
  return has_rejected_undo_;
}

bool replay::runs_after_success(const undo_step& undo) const {
  const auto& use = uses_[undo.undone - 1];
  return undo.is_cleanup ||
         (store_.has_rules_8() ? use.is_given_up : use.is_cancelled && !use.is_read);
}

/// Recorded cleanup steps must repeat, so the journal says after which of them undoing began. That
/// record has no time, unlike an operator's.
bool replay::is_cancelled_by_now() {
  const auto& points = journal_.totals().resumes;
  const auto found = std::ranges::find_if(
      points, [](const resume_point& point) { return point.undoes && point.time_ms == 0; });
  if (found != points.end()) return uses_.size() >= found->steps;
  if (uses_.size() < recorded_steps_ || !store_.backend.supports(codec::feature::run_endings)) {
    return false;
  }
  journal_.append({.kind = record_kind::resume, .flags = record_flag::undoes});
  return true;
}

bool replay::may_have_run(step_number number) {
  const auto& step = journal_.step(number);
  // Even after a wait has returned it, it may be pending again after `resume`.
  if (step.state == step_state::pending) end_pass({.awaited = {number}});
  return needs_undoing(step);
}

step_number replay::run_undo_step(const step_request& request) {
  const auto number = start([&] { return repeat_or_start(request); });
  wait(std::array{number});
  try {
    read(number, type_of<void>(), nullptr);
    return 0;
  } catch (const step_failed&) {
    if (journal_.step(number).has(record_flag::threw)) throw;
    return number;
  }
}

/// The run keeps its result, so failures stay unread here, and become dead letters.
bool replay::clean_up(bool may_be_cancelled) {
  for (auto index = undos_.size(); index-- > 0;) {
    const auto undo = undos_[index];
    if (!runs_after_success(undo)) continue;
    if (may_be_cancelled && is_cancelled_by_now()) return false;
    if (!may_have_run(undo.undone)) continue;
    // This counts as a wait, so a repair of the next step repeats no earlier one.
    consume(journal_.step(undo.undone).ended);
    if (const auto rejected = run_undo_step(undo.request); rejected != 0) {
      uses_[rejected - 1].is_returned = false;
    }
    undos_.erase(undos_.begin() + static_cast<std::ptrdiff_t>(index));
  }
  return !may_be_cancelled || !is_cancelled_by_now();
}

/// Undoing waits for this step, so it must be about to end.
void replay::stop_before_undoing(step_number number) {
  const auto& step = journal_.step(number);
  if (uses_.size() < recorded_steps_ || step.state != step_state::pending || step.is_cancelled) {
    return;
  }
  if (step.request.kind != step_kind::child) return store_.stop_retries(number);
  if (!store_.backend.supports(codec::feature::run_endings)) return;
  // Format 1 cannot record that a step is cancelled, but the message is safe to repeat.
  const bool can_record = journal_.form() != journal_form::single_field;
  can_record ? store_.cancel_step(number) : store_.cancel_child(step);
}

std::string replay::take_undo_step(const step_request& request) {
  begin_undoing();
  const auto rejected = run_undo_step(request);
  if (rejected == 0) return {};
  escaped_.insert(rejected);
  // As in an exception's what(), the text ends at a null character.
  const auto text = error_of(rejected);
  return "; " + describe_step(rejected, request) + " failed: " + text.substr(0, text.find('\0'));
}

pass_result replay::undo_steps(pass_result ended) {
  const auto why = ended.how == pass_result::end::failed ? ended.text : cancelled_pass().text;
  std::string failures;
  error_while_undoing_ = why;
  // All at once, so that none starts while the later ones are undone.
  for (const auto& undo : undos_) {
    if (!undo.is_own && journal_.step(undo.undone).state == step_state::pending) begin_undoing();
    stop_before_undoing(undo.undone);
  }
  // A child may finish a shielded step, which must not follow any undo step.
  bool has_held_child = false;
  for (const auto& undo : undos_) {
    if (undo.is_own) continue;
    wait(std::array{undo.undone});
    has_held_child = has_held_child || journal_.step(undo.undone).has(record_flag::held);
  }
  if (has_held_child) {
    begin_undoing();
    wait(std::array{sleep(std::chrono::milliseconds::zero(), children_wait_name)});
  }
  bool has_taken_undo = false;
  step_set asked;
  step_set undone_children;
  for (const auto& undo : undos_ | std::views::reverse) {
    wait(std::array{undo.undone});
    const auto step = journal_.step(undo.undone);
    if (step.has(record_flag::undone)) undone_children.insert(undo.undone);
    if (step.has(record_flag::held) && !asked.contains(undo.undone)) {
      asked.insert(undo.undone);
      const auto arguments = encode_value(undo.undone);
      const auto failure = take_undo_step(
          {step_kind::child, undo_child_name, step.request.type, step.request.key, arguments});
      const auto& asking = journal_.step(static_cast<step_number>(uses_.size()));
      if (!failure.empty() || asking.has(record_flag::undone | record_flag::left_work)) {
        undone_children.insert(undo.undone);
      }
      failures += failure;
    }
    const bool is_undone = undone_children.contains(undo.undone) && !undo.is_cleanup;
    if (undo.is_own && !is_undone && may_have_run(undo.undone)) {
      failures += take_undo_step(undo.request);
      has_taken_undo = has_taken_undo || !undo.is_cleanup;
    }
  }
  has_rejected_undo_ = !failures.empty();
  has_undone_ = failures.empty() && (has_taken_undo || !undone_children.empty());
  if (failures.empty()) return ended;
  return {.how = pass_result::end::failed, .text = why + failures};
}

}  // namespace troupe::durable
