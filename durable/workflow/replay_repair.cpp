// The parts of a replay that find what has stopped a run, and continue it after a repair.
#include <algorithm>
#include <tuple>

#include "codec/feature.hpp"
#include "durable/effects/exception_causes.hpp"
#include "durable/workflow/replay.hpp"
#include "troupe/workflow.hpp"

namespace troupe::durable {

namespace {

std::string_view causes_of_step(journal& recorded, step_number number) {
  const auto text = recorded.payload_of(number);
  return text.substr(text.size() - std::min(text.size(), recorded.step(number).cause_bytes));
}

}  // namespace

bool is_trouble(const journal_step& step) {
  if (step.state == step_state::failed) return step.has(record_flag::threw);
  return step.state == step_state::uncertain &&
         (step.has(record_flag::unstorable) ||
          !step.has(record_flag::at_retry_limit | record_flag::at_most_once));
}

bool replay::blocks_function(step_number number) const {
  return number <= uses_.size() && !uses_[number - 1].is_cancelled &&
         !is_ended_by_cancellation(number);
}

/// Like a cancellation, trouble ends the first wait that nothing has ended before it. So each pass
/// stops at the same place, whatever has arrived since.
void replay::stop_at_trouble(std::uint32_t before) {
  for (const auto number : troubled_) {
    if (journal_.step(number).ended.number > before) return;  // they are in the order of arrival
    if (!blocks_function(number)) continue;
    end_pass({.how = pass_result::end::stuck, .text = why_unsuccessful(number)});
  }
}

std::string replay::why_unsuccessful(step_number number) const {
  const auto& recorded = journal_.step(number);
  if (recorded.state == step_state::uncertain) {
    return error_of(number).append(causes_of_step(journal_, number));
  }
  return describe_step(number, recorded.request) + " has not succeeded: " + error_of(number);
}

/// A child that has left work, or has failed to undo itself, is gone.
bool replay::can_resume(step_number number) const {
  const auto& step = journal_.step(number);
  if (undoes_child(step.request)) return step.has(record_flag::not_begun);
  return !step.has(record_flag::left_work) && step.is_repeatable(number == failed_final_step_);
}

std::string replay::error_of(step_number number) const {
  const auto& recorded = journal_.step(number);
  std::string text(journal_.payload_of(number));
  if (recorded.state != step_state::uncertain) return text;
  text.resize(text.size() - causes_of_step(journal_, number).size());
  return describe_step(number, recorded.request) + " has an unknown outcome: " + text;
}

/// An undo step's exception leaves after the function's, and has the higher number.
std::string replay::with_causes(const std::exception& error) const {
  std::string text = error.what();
  if (!store_.backend.supports(codec::feature::step_repair)) return text;
  text += causes_of(error);
  if (!escaped_.empty()) text += causes_of_step(journal_, escaped_.first(SIZE_MAX).back());
  return text;
}

/// These exceptions are copied freely and consist of their text, so that identifies them.
void replay::note_escaped(const std::exception& error) {
  const bool is_uncertain = dynamic_cast<const step_uncertain*>(&error) != nullptr;
  is_uncertain_ = is_uncertain_ || is_uncertain;
  if (is_uncertain || dynamic_cast<const step_failed*>(&error) != nullptr) {
    for (step_number number = 1; number <= uses_.size(); ++number) {
      const bool has_thrown = uses_[number - 1].thrown_at != 0;
      if (has_thrown && error_of(number) == error.what()) escaped_.insert(number);
    }
  }
  const auto* const outer = dynamic_cast<const std::nested_exception*>(&error);
  if (outer == nullptr || !outer->nested_ptr()) return;
  try {
    outer->rethrow_nested();
  } catch (const std::exception& cause) {
    note_escaped(cause);
  } catch (...) {
    return;  // no step has thrown it
  }
}

bool replay::awaits_fixed_handler(step_number call) const {
  const auto steps = uses_.size() - held_.size();
  // `resume` cannot repeat a call on whose failure the code has acted.
  if (uses_[call - 1].thrown_at < steps) return false;
  const auto& totals = journal_.totals();
  const bool is_undo_step = shields_ != 0;  // the function's own shields are unwound by now
  // Level 4 may have made it stuck here, and `resume` must then repeat the call.
  const bool was_resumed = std::ranges::count(totals.resumes, steps, &resume_point::steps) != 0;
  return !store_.backend.supports(codec::feature::step_repair) || totals.options == stop_options ||
         is_undo_step || was_resumed;
}

/// A step that started after the exception may depend on it, so it must be thrown again.
bool replay::has_stopped_run(step_number number, bool is_retry) const {
  if (uses_[number - 1].thrown_at != uses_.size()) return false;
  const auto& recorded = journal_.step(number);
  if (!store_.backend.supports(codec::feature::step_repair)) {
    return is_retry || recorded.state == step_state::uncertain || recorded.has(record_flag::threw);
  }
  if (!recorded.is_repeatable(is_retry)) return false;
  if (escaped_.empty()) return !recorded.has(record_flag::at_most_once);
  return escaped_.contains(number);
}

/// The code may have given up on an earlier step at any wait, and compensated in a later step.
std::vector<step_number> replay::steps_to_repair(bool is_retry) const {
  if (failed_final_step_ != 0) return {failed_final_step_};
  std::vector<step_number> steps;
  bool has_cause = false;
  for (step_number number = 1; number <= uses_.size(); ++number) {
    const auto& recorded = journal_.step(number);
    const auto& use = uses_[number - 1];
    const bool is_cause = has_stopped_run(number, is_retry);
    has_cause = has_cause || is_cause;
    const bool may_join = !store_.backend.supports(codec::feature::step_repair) ||
                          (use.thrown_at == 0 && recorded.state != step_state::completed &&
                           !recorded.has(record_flag::at_most_once));
    const bool is_cancelled = recorded.state == step_state::failed && store_.is_stopping() &&
                              !use.is_shielded && !recorded.has(record_flag::threw);
    if (!is_cancelled && (is_cause || (may_join && use.progress == uses_.back().progress))) {
      steps.push_back(number);
    }
  }
  if (!has_cause) steps.clear();
  if (!store_.has_rules_8() || is_retry) return steps;
  step_set all;
  for (const auto number : steps) all.insert(number);
  for (const auto number : troubled_) {
    if (blocks_function(number)) all.insert(number);
  }
  return all.first(SIZE_MAX);
}

bool replay::repeat_steps(const std::vector<step_number>& steps, bool is_retry) {
  bool has_repeated = false;
  for (const auto number : steps) {
    const bool has_room = journal_.form() != journal_form::single_field || journal_.has_room(0);
    const bool is_repeatable = store_.has_rules_8() && !is_retry
                                   ? can_resume(number)
                                   : journal_.step(number).is_repeatable(is_retry);
    if (!has_room || !is_repeatable) continue;
    store_.repeat_step(number, uses_[number - 1].is_returned);
    has_repeated = true;
  }
  return has_repeated;
}

/// A result that cannot be stored is a bug, which the function must not mistake for an outage.
bool replay::needs_operator(step_number number) const {
  const auto& recorded = journal_.step(number);
  const bool is_unknown = store_.is_strict() && recorded.state == step_state::uncertain &&
                          !recorded.has(record_flag::at_retry_limit | record_flag::at_most_once);
  return (is_unknown || recorded.has(record_flag::unstorable)) && !uses_[number - 1].is_cancelled &&
         !must_undo();
}

bool replay::can_undo_escaped() const {
  return store_.is_strict() && !store_.has_rules_8() && !escaped_.empty() &&
         std::ranges::all_of(escaped_.first(SIZE_MAX),
                             [&](step_number number) { return uses_[number - 1].has_undo; });
}

/// With rules 8, an operator's cancellation does not reach past a later step, which is shielded.
bool replay::must_undo() const {
  return std::ranges::any_of(journal_.totals().resumes, [&](const resume_point& point) {
    const bool is_exact = store_.has_rules_8() && point.time_ms != 0;
    return point.undoes && (is_exact ? uses_.size() == point.steps : uses_.size() >= point.steps);
  });
}

/// A time that the function had read before it was stuck stays the same.
std::int64_t replay::now_ms() {
  const std::tuple here(uses_.size(), progress_, time_reads_++);
  for (const auto& point : journal_.totals().resumes) {
    if (here < std::tuple(point.steps, point.progress, point.time_reads)) continue;
    now_ms_ = std::max(now_ms_, point.time_ms);
  }
  return now_ms_;
}

}  // namespace troupe::durable
