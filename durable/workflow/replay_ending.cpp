// The parts of a replay that follow the function's end, in a journal with run_mark::rules_8: what
// it has given up on is stopped, and its undo and cleanup steps run. Earlier journals end in
// replay_cancellation.cpp.
#include <algorithm>
#include <utility>

#include "durable/encoding/value_codec.hpp"
#include "durable/workflow/replay.hpp"

namespace troupe::durable {

namespace {

bool calls_query(const app_definition& app, const step_request& request) {
  const auto* receiver = request.kind == step_kind::call ? app.find_actor(request.type) : nullptr;
  const auto* handler = receiver == nullptr ? nullptr : receiver->find_handler(request.name);
  return handler != nullptr && handler->is_query;
}

}  // namespace

pass_result replay::end_by_rules_8(pass_result ended) {
  using end = pass_result::end;
  const bool has_failed = ended.how == end::failed || has_thrown_cancelled_;
  for (step_number number = 1; number <= uses_.size(); ++number) {
    auto& use = uses_[number - 1];
    use.is_given_up = is_given_up(number) && (use.is_cancelled || !has_failed);
  }
  if (ended.how == end::failed) return undo_run(std::move(ended));
  if (has_failed) return undo_run(cancelled_pass());
  const bool will_be_stuck =
      ended.how == end::completed && ended.text.size() > run_result_bytes_max;
  if (will_be_stuck ? !is_undo_demanded() : undo_given_up_steps()) return ended;
  return undo_run(cancelled_pass());
}

bool replay::is_given_up(step_number number) const {
  const auto& use = uses_[number - 1];
  if (!use.is_awaited && !use.is_cancelled) return false;
  const auto& step = journal_.step(number);
  const bool is_rejected =
      step.state == step_state::failed && !step.has(record_flag::threw | record_flag::may_have_run);
  const bool is_received = use.is_returned && (step.state == step_state::completed || is_rejected);
  return does_work(step.request) && !is_received && !calls_query(store_.app, step.request);
}

/// The record of a demand has no time, unlike that of an operator who cancels a stuck run. A
/// restart is a wait that lasts until it commits, so a cancellation can still end it.
bool replay::is_undo_demanded() {
  const auto is_demand = [&](const resume_point& point) {
    return point.undoes && point.time_ms == 0 && uses_.size() >= point.steps;
  };
  return std::ranges::any_of(journal_.totals().resumes, is_demand) ||
         (is_restart_exposed_ && store_.is_stopping() && is_cancelled_by_now());
}

bool replay::undo_given_up_steps() {
  if (is_undo_demanded()) return false;
  std::vector<step_number> given_up;
  for (step_number number = 1; number <= uses_.size(); ++number) {
    if (uses_[number - 1].is_given_up) given_up.push_back(number);
  }
  // If the journal has further steps, the pass has diverged, or an earlier one has done this.
  for (const auto number : given_up) {
    if (uses_.size() < recorded_steps_ || journal_.step(number).is_cancelled) continue;
    store_.cancel_step(number);
    if (journal_.step(number).request.kind == step_kind::child) stopped_children_.push_back(number);
  }
  for (const auto number : given_up) await_end(number);
  if (std::ranges::any_of(undos_, [&](const undo_step& undo) {
        return !undo.is_own && uses_[undo.undone - 1].is_given_up && is_due(undo);
      })) {
    await_stillness();
  }
  for (auto index = undos_.size(); index-- > 0;) {
    if (!runs_after_success(undos_[index])) continue;
    if (is_undo_demanded()) return false;
    await_end(undos_[index].undone);
    take_undo(undos_[index]);
    undos_.erase(undos_.begin() + static_cast<std::ptrdiff_t>(index));
  }
  return !is_undo_demanded();
}

/// The engine stops all that still runs once it learns that undoing has begun. A run with nothing
/// to wait for or to undo just fails, so that `retry` can continue it.
pass_result replay::undo_run(pass_result failed) {
  error_while_undoing_ = failed.text;
  for (const auto& undo : undos_) {
    if (journal_.step(undo.undone).state == step_state::pending) has_begun_undoing_ = true;
    await_end(undo.undone);
    // It needs no report, unless it is a child whose work stays.
    auto& use = uses_[undo.undone - 1];
    const auto& step = journal_.step(undo.undone);
    if (use.has_undo || step.state != step_state::completed || step.has(record_flag::held)) {
      use.is_returned = true;
    }
  }
  if (std::ranges::any_of(undos_, [&](const undo_step& undo) { return is_due(undo); })) {
    has_begun_undoing_ = true;
    await_stillness();
  }
  bool has_undone = false;
  for (auto index = undos_.size(); index-- > 0;) {
    has_undone = take_undo(undos_[index]) || has_undone;
    has_undone = has_undone || journal_.step(undos_[index].undone).has(record_flag::undone);
  }
  has_undone_ = has_undone;
  return failed;
}

bool replay::is_due(const undo_step& undo) const {
  const auto& step = journal_.step(undo.undone);
  if (!undo.is_own) return step.has(record_flag::held | record_flag::left_work);
  return step.request.kind == step_kind::child ? step.state == step_state::completed
                                               : needs_undoing(step);
}

bool replay::take_undo(const undo_step& undo) {
  if (undo.is_own) {
    if (!is_due(undo)) return false;
    auto own = undo.request;
    own.earlier_step = undo.undone;
    own.cleans_up = undo.is_cleanup;
    await_success(start([&] { return repeat_or_start(own); }));
    return !undo.is_cleanup;
  }
  const auto child = journal_.step(undo.undone);  // a copy, because a new step moves the others
  if (!child.has(record_flag::held)) return false;
  const auto arguments = encode_value(undo.undone);
  const step_request request{.kind = step_kind::child,
                             .name = undo_child_name,
                             .type = child.request.type,
                             .key = child.request.key,
                             .arguments = arguments,
                             .earlier_step = undo.undone};
  const auto asking = start([&] { return repeat_or_start(request); });
  await_success(asking);
  uses_[undo.undone - 1].is_undone = true;
  return journal_.step(asking).has(record_flag::undone);
}

void replay::await_end(step_number number) {
  if (journal_.step(number).state == step_state::pending) end_pass({.awaited = {number}});
}

void replay::await_stillness() {
  await_success(sleep(std::chrono::milliseconds::zero(), stopping_name));
}

void replay::await_success(step_number number) {
  if (result_) leave_function();
  await_end(number);
  const auto& step = journal_.step(number);
  uses_[number - 1].is_returned = true;
  consume(step.ended);
  if (step.state == step_state::completed) return;
  failed_final_step_ = number;
  end_pass({.how = pass_result::end::stuck, .text = why_unsuccessful(number)});
}

std::vector<step_number> replay::steps_in_doubt() const {
  std::vector<step_number> numbers;
  for (step_number number = 1; has_undone_ && number <= uses_.size(); ++number) {
    const auto& use = uses_[number - 1];
    const auto& step = journal_.step(number);
    if (use.has_undo || use.is_given_up || !does_work(step.request)) continue;
    const bool is_unknown =
        step.state == step_state::uncertain && !step.has_never_run() && use.thrown_at == 0;
    if (is_unknown || (step.state == step_state::completed && is_given_up(number))) {
      numbers.push_back(number);
    }
  }
  return numbers;
}

}  // namespace troupe::durable
