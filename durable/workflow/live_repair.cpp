// The parts of live_run that continue a stuck or failed run.
#include <algorithm>
#include <utility>

#include "codec/checksum.hpp"
#include "codec/feature.hpp"
#include "durable/protocol_fields.hpp"
#include "durable/workflow/live_run.hpp"

namespace troupe::durable {

namespace {

/// By one command. Another `resume` repeats the rest.
constexpr std::size_t repeated_steps_max = 2000;
constexpr std::size_t repeated_bytes_max = std::size_t{4} << 20U;
/// A run's error may have only the start of a long one.
constexpr std::size_t quoted_error_bytes = 256;

/// Later lines have the stack, which changes with any edit of the program.
std::uint64_t hash_of_first_line(std::string_view why) {
  return codec::checksum64(why.substr(0, why.find('\n')));
}

}  // namespace

void live_run::note_named_steps(const run_record& end) {
  if (!backend_.supports(codec::feature::step_repair)) return;
  auto named = decode_fields<step_set>(end.check);
  live_.resumed_error = 0;
  live_.are_steps_caught = end.has(record_flag::caught);
  live_.can_undo = end.has(record_flag::undoes);
  live_.has_named_steps = named.has_value();
  live_.named_steps = named ? *std::move(named) : step_set();
}

bool live_run::are_caught(const std::vector<step_number>& numbers) {
  if (!backend_.supports(codec::feature::step_repair)) return false;
  if (live_.has_named_steps) return live_.are_steps_caught;
  // The SDKs of level 4 name no steps, but copy the error of one that has stopped the run.
  return std::ranges::none_of(numbers, [&](step_number number) {
    const auto quote = journal_.payload_of(number).substr(0, quoted_error_bytes);
    return !quote.empty() && state_.error.find(quote) != std::string::npos;
  });
}

/// Only a step on whose failure the function has not acted can get another result.
std::vector<step_number> live_run::steps_to_repair() {
  if (live_.has_named_steps) {
    auto named = live_.named_steps.first(repeated_steps_max);
    std::erase_if(named, [&](step_number number) {
      return !live_.unanswered.contains(number) && !live_.undelivered.contains(number);
    });
    return named;
  }
  if (has_rules_8()) return {};  // the engine has made the run stuck, and no step has
  auto numbers = live_.unanswered.first(repeated_steps_max);
  if (numbers.empty() && state_.phase == run_phase::failed) return {};
  for (const auto number : live_.undelivered.first(repeated_steps_max)) numbers.push_back(number);
  if (live_.unanswered.empty() && are_caught(numbers)) return {};
  return numbers;
}

void live_run::record_repeat(step_number number) {
  live_.unanswered.erase(number);
  live_.undelivered.erase(number);
  const auto state = journal_.step(number).state;
  tell({.kind = record_kind::repeat,
        .flags = state == step_state::failed ? record_flag::new_key : 0,
        .step = number});
  if (state == step_state::uncertain && backend_.supports(codec::feature::run_endings)) {
    journal_.change_step(number).flags |= record_flag::may_have_run;  // see has_begun()
  }
}

bool live_run::repeat_steps(const std::vector<step_number>& numbers, bool is_retry) {
  std::size_t bytes = 0;
  bool has_repeated = false;
  for (const auto number : numbers) {
    const auto& step = journal_.step(number);
    if (!step.is_repeatable(is_retry) || bytes > repeated_bytes_max) continue;
    // The child cannot continue, and a repeat would erase the result that prevents undoing.
    if (has_rules_8() && step.has(record_flag::left_work)) continue;
    // An actor has a limit of timers, so a sleep that has failed at the run's own stays failed.
    if (step.request.kind == step_kind::sleep && has_rules_8() && live_.timers >= step_timers_max) {
      continue;
    }
    if (step.request.kind != step_kind::effect) bytes += journal_.arguments_of(number).size();
    const bool retries_child =
        backend_.supports(codec::feature::step_repair) && may_have_started_child(journal_, number);
    record_repeat(number);
    dispatch(number, retries_child);
    has_repeated = true;
  }
  return has_repeated;
}

void live_run::continue_run(bool undoes) {
  if (state_.phase != run_phase::stuck) return review_steps();
  auto numbers = steps_to_repair();
  if (are_caught(numbers)) {
    if (!undoes && !numbers.empty()) live_.resumed_error = hash_of_first_line(state_.error);
    numbers.clear();
  }
  if (undoes) keep_stopped_effects(numbers);
  set_phase(run_phase::running);
  review_steps();
  if (state_.version != backend_.version()) {
    live_.earlier_version = std::exchange(state_.version, backend_.version());
  }
  live_.needs_own_version = false;
  repeat_steps(numbers, !undoes && is_final_step(numbers));
  tell({.kind = record_kind::resume, .flags = undoes ? record_flag::undoes : 0});
  change_.has_progress = true;
}

void live_run::replay_again() {
  tell({.kind = record_kind::resume});
  if (live_.running.empty()) remove_owner();
}

/// A function that catches a step's error and then throws may have a bug, or may mean to stop for
/// that step. Only a replay shows which: after a fix it gets further, and otherwise it needs
/// another result.
bool live_run::repeat_caught_steps(std::string_view why) {
  const auto resumed = std::exchange(live_.resumed_error, 0);
  const auto stored = as_final({error_code::refused, std::string(why), {}}).message;
  if (resumed == 0 || resumed != hash_of_first_line(stored) ||
      !repeat_steps(steps_to_repair(), false)) {
    return false;
  }
  replay_again();
  return true;
}

/// The worker names those that it has abandoned itself, because they had undo steps.
std::vector<step_number> live_run::dropped_steps(std::size_t count_max) {
  auto numbers = live_.undelivered.first(count_max);
  std::erase_if(numbers, [&](step_number number) {
    if (journal_.step(number).request.kind != step_kind::effect) return true;
    const auto why = journal_.payload_of(number);
    return why != dropped_before_start && why != dropped_before_retry;
  });
  for (const auto number : live_.named_steps.first(repeated_steps_max)) {
    if (number > journal_.totals().steps) break;
    const auto& step = journal_.step(number);
    if (step.request.kind == step_kind::effect && step.state == step_state::abandoned) {
      numbers.push_back(number);
    }
  }
  return numbers;
}

bool live_run::repeat_failed_steps(const std::vector<step_number>& dropped) {
  const auto numbers = steps_to_repair();
  journal_.header().parent.id = next_parent_id_;
  set_phase(run_phase::running);
  if (!repeat_steps(numbers, true)) return false;
  for (const auto number : dropped) {
    if (journal_.step(number).state == step_state::pending) continue;
    record_repeat(number);
    if (journal_.step(number).limit == 0) dispatch(number);
  }
  if (!dropped.empty()) review_steps();  // asks for their permits, in batches
  replay_again();
  return true;
}

void live_run::replay_to_undo() {
  tell({.kind = record_kind::resume,
        .flags = record_flag::undoes | (has_rules_8() ? record_flag::demanded : 0)});
  if (live_.running.empty()) remove_owner();
  change_.has_progress = true;
}

}  // namespace troupe::durable
