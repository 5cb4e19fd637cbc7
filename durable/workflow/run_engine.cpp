#include "durable/workflow/run_engine.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "codec/feature.hpp"
#include "durable/encoding/value_reader.hpp"
#include "durable/protocol_fields.hpp"
#include "durable/workflow/restart_time.hpp"
#include "durable/workflow/run_progress.hpp"
#include "durable/workflow/run_waiters.hpp"
#include "durable/workflow/schema_lookup.hpp"
#include "durable/workflow/signal_queue.hpp"
#include "durable/workflow/step_search.hpp"
#include "troupe/outcome.hpp"

namespace troupe::durable {

namespace {

/// At least the steps of a journal of format 1, which cannot store where to continue.
constexpr std::size_t reviewed_steps_max = 2000;

/// It has the input of the last start whose signal may begin the next run, and that input's hash.
constexpr std::string_view next_run_table = "troupe_next";
constexpr std::string_view next_input_key = "input";
constexpr std::string_view next_hash_key = "hash";

encoded_outcome rejection(error_reason reason, std::string why) {
  return raft::unexpected(error{error_code::refused, std::move(why), {}, reason});
}

/// As the second line, because the first identifies the error, and a long stack loses its end.
std::string with_waiting_cancellation(std::string why) {
  constexpr std::string_view note =
      "\nthe run is stuck in a shield, so its cancellation waits; resume or terminate it";
  if (why.find(note) == std::string::npos) why.insert(std::min(why.find('\n'), why.size()), note);
  return why;
}

}  // namespace

std::string describe_request(const step_request& request) {
  std::string text(name_of(request.kind));
  if (undoes_child(request)) text = "undo of child";
  if (detaches_child(request)) text = "detached child";
  if (request.kind == step_kind::child || detaches_child(request)) {
    return text.append(" ").append(request.type).append("/") + printable(request.key);
  }
  if (!request.name.empty()) text.append(" ").append(request.name);
  if (request.type.empty()) return text;
  return text.append(" to ").append(request.type).append("/") + printable(request.key);
}

std::string describe_step(step_number number, const step_request& request) {
  return "step " + std::to_string(number) + " (" + describe_request(request) + ")";
}

std::string run_is_full(const journal& full, const std::string& what) {
  return what + " does not fit into the run's " + std::to_string(full.limits().bytes_max) +
         " bytes; use smaller values, or continue with restart()";
}

std::string child_key_in_use(std::string_view type, std::string_view key) {
  return "run " + std::string(type) + "/" + printable(key) +
         " already exists; give the child another key";
}

bool may_have_started_child(journal& recorded, step_number number) {
  const auto request = recorded.step(number).request;
  return request.kind == step_kind::child && !recorded.step(number).has(record_flag::not_begun) &&
         recorded.payload_of(number) != child_key_in_use(request.type, request.key);
}

std::string run_engine::name() const {
  return "run " + std::string(type_) + "/" + printable(backend_.key());
}

encoded_outcome run_engine::reject_finished() const {
  if (state_.phase.empty()) {
    return rejection(error_reason::run_not_found, name() + " has not been started");
  }
  return rejection(error_reason::run_finished, name() + " has already " + state_.phase);
}

// ---- commands ----------------------------------------------------------------------------------

encoded_outcome run_engine::start(std::string_view input, std::uint64_t input_hash,
                                  const run_parent& parent, const first_signal& first,
                                  bool reuses_key, child_bond bond) {
  if (!backend_.supports(codec::feature::workflows)) {
    return reject(needs_level_message(codec::feature::workflows, "a workflow"));
  }
  if (reuses_key && !backend_.supports(codec::feature::key_reuse)) {
    return reject(needs_level_message(codec::feature::key_reuse, "reusing a run's key"));
  }
  const auto respond = [&](const encoded_outcome& done, bool has_begun) -> encoded_outcome {
    if (!done || parent.id != 0) return done;
    const bool has_results = backend_.supports(codec::feature::start_results);
    // An actor's response must have the type in the schema, and a message has none.
    const bool is_of_actor = backend_.sender() != nullptr;
    if (has_results && is_of_actor && !has_begun) report_idle_start(input);
    if (reuses_key || (has_results && !is_of_actor)) return encode_value(has_begun);
    return done;
  };
  std::vector<run_record> left_signals;
  if (reuses_key && run_phase::is_final(state_.phase) && !journal_.header().is_deleted) {
    if (auto is_free = give_up_key(); !is_free) {
      return parent.id == 0 ? is_free : reject(child_key_in_use(type_, backend_.key()));
    }
    left_signals = queued_signal_records(journal_, record_flag::reuses_keys);
  } else if (!state_.phase.empty()) {
    return respond(start_existing(input, input_hash, parent, first, reuses_key), false);
  }
  if (new_form() == journal_form::single_field && !journal_.has_room(input.size())) {
    return raft::unexpected(error{error_code::too_large, run_is_full(journal_, "the input"), {}});
  }
  journal_.header() = {.first_input_hash = input_hash,
                       .started_ms = backend_.now_ms(),
                       .parent = bond == child_bond::detached ? run_parent{} : parent,
                       .marks = bond == child_bond::owned ? run_mark::strict | run_mark::owned : 0};
  begin_journal(input, reuses_key, backend_.now_ms());
  // A run's first signal has started it, and starts no other. So a chain of such runs ends.
  const auto first_flags = left_signals.empty() ? 0 : record_flag::reuses_keys;
  if (!left_signals.empty()) left_signals.front().flags = 0;
  for (const auto& record : left_signals) journal_.append(record);
  if (!first.name.empty()) {
    auto is_queued = add_signal(journal_, backend_, first.name, first.message, first_flags);
    if (!is_queued) return raft::unexpected(std::move(is_queued).error());
  }
  set_phase(run_phase::running);
  proceed(record_kind::start, {});
  return respond(save(), true);
}

encoded_outcome run_engine::start_existing(std::string_view input, std::uint64_t input_hash,
                                           const run_parent& parent, const first_signal& first,
                                           bool reuses_key) {
  const bool has_other_input = input_hash != journal_.header().first_input_hash;
  const auto reject_input = [&] {
    return rejection(error_reason::run_exists,
                     name() + " was started with another input; use another key");
  };
  if (!first.name.empty() && has_other_input && is_unfinished() &&
      backend_.supports(codec::feature::start_results)) {
    return reject_input();
  }
  if (!first.name.empty() && reuses_key && journal_.form() != journal_form::single_field &&
      backend_.supports(codec::feature::lossless_endings)) {
    backend_.put_row(next_run_table, next_input_key, std::string(input));
    backend_.put_row(next_run_table, next_hash_key, encode_value(input_hash));
    return signal(first.name, first.message, record_flag::reuses_keys);
  }
  if (!first.name.empty()) return signal(first.name, first.message);
  if (parent.id != 0) return reject(child_key_in_use(type_, backend_.key()));
  if (journal_.header().is_deleted && backend_.supports(codec::feature::outstanding_steps)) {
    return rejection(error_reason::run_exists,
                     name() + " is being deleted; start it again once its steps have stopped");
  }
  return has_other_input ? reject_input() : unchanged();
}

void run_engine::report_idle_start(std::string_view input) {
  const auto& sender = *backend_.sender();
  const auto why = is_unfinished() ? " is still " + state_.phase
                                   : " has already " + state_.phase +
                                         "; use another key, or start_again to replace it";
  backend_.add_dead_message("start", input,
                            "a start by " + sender.type + '/' + printable(sender.key) +
                                " has begun no run, because " + name() + why);
}

/// Calls and children need no journal, and their responses find no step in the next one.
std::string_view run_engine::reason_to_keep_key() {
  if (has_pending(step_kind::effect) || has_earlier_effects()) {
    return "one of its effects is still pending; wait, or terminate the run";
  }
  if (!journal_.header().has(run_mark::held | run_mark::owes_report)) return {};
  return "its parent may still undo it; wait until that has ended";
}

encoded_outcome run_engine::start_next_run() {
  const auto input = backend_.get_row(next_run_table, next_input_key);
  const auto hash =
      decode_value<std::uint64_t>(backend_.get_row(next_run_table, next_hash_key).value_or(""));
  if (!input || !hash) fail_as_damaged("the next run's input: is missing");
  auto started = start(journal_.keep(*input), *hash, {}, {}, true);
  if (!started) return started;
  return unchanged();
}

encoded_outcome run_engine::give_up_key() {
  if (const auto why = reason_to_keep_key(); !why.empty()) {
    return rejection(error_reason::run_exists,
                     (name() + " has " + state_.phase + ", but ").append(why));
  }
  if (count_waiters(backend_) != 0) report_to_waiters();
  report_waiting_signals(journal_, backend_);
  const auto& header = journal_.header();
  if (header.review_from != 0 || count_waiters(backend_) != 0 || !header.waiting.empty()) {
    return rejection(error_reason::run_exists,
                     name() + " has " + state_.phase +
                         ", but has yet to finish with thousands of steps or signals; wait, or "
                         "delete the run");
  }
  forget_run();
  backend_.replace_run();
  forget_earlier_children(backend_);
  erase_progress(backend_);
  if (!header.has(run_mark::next_run) && backend_.count_rows(next_run_table) != 0) {
    backend_.clear_rows(next_run_table);
  }
  return unchanged();
}

encoded_outcome run_engine::signal(std::string_view name, std::string_view payload,
                                   std::uint32_t flags) {
  if (!is_unfinished()) return reject_finished();
  auto is_queued = add_signal(journal_, backend_, name, payload, flags);
  if (!is_queued) return raft::unexpected(std::move(is_queued).error());
  if (*is_queued) proceed(record_kind::signal, name);
  return save();
}

encoded_outcome run_engine::await_result(std::uint64_t request_id, std::string_view tag,
                                         std::string_view response_name) {
  if (!backend_.supports(codec::feature::reading_steps)) {
    return reject(needs_level_message(codec::feature::reading_steps, "awaiting another run"));
  }
  if (state_.phase.empty()) return reject_finished();
  const auto* const waiter = backend_.sender();
  if (waiter == nullptr || (waiter->type == type_ && waiter->key == backend_.key())) {
    return reject(name() + " cannot await itself");
  }
  if (is_unfinished() && count_waiters(backend_) >= run_waiters_max) {
    return reject("at most " + std::to_string(run_waiters_max) + " steps may await " + name());
  }
  add_waiter(backend_, {.kind = work_kind::response,
                        .id = request_id,
                        .actor = *waiter,
                        .name = std::string(response_name),
                        .tag = std::string(tag)});
  if (!is_unfinished()) report_to_waiters();
  return save();
}

encoded_outcome run_engine::cancel() {
  if (!is_unfinished()) return cancel_finished();
  const bool may_undo = backend_.supports(codec::feature::safe_undo) &&
                        state_.phase == run_phase::stuck && can_undo();
  const auto is_shielded = [&](step_number number) {
    return journal_.step(number).has(record_flag::shielded);
  };
  const bool must_wait =
      may_undo && has_rules_8() &&
      (is_in_shield(journal_) || std::ranges::any_of(steps_to_repair(), is_shielded));
  if (journal_.cancellation().number == 0) {
    journal_.append({.kind = record_kind::cancellation, .time_ms = backend_.now_ms()});
    end_restart_wait();  // the function must decide again
    review_steps();
    proceed(record_kind::cancellation, {});
  } else if (!may_undo) {
    return unchanged();
  }
  if (must_wait) {
    show_error(with_waiting_cancellation(state_.error));
  } else if (may_undo) {
    continue_run(true);
  }
  return save();
}

/// A completed run cannot be undone any more, and its caller must learn that.
encoded_outcome run_engine::cancel_finished() {
  if (!has_steps_to_stop()) return reject_finished();
  if (state_.phase == run_phase::completed) {
    return rejection(error_reason::run_finished,
                     name() + " has already completed; terminate it to stop its remaining steps");
  }
  if (is_cancelled_after_end()) return unchanged();
  journal_.append({.kind = record_kind::cancellation,
                   .time_ms = std::max(backend_.now_ms(), journal_.header().ended_ms + 1)});
  review_steps();
  proceed(record_kind::cancellation, {});
  return save();
}

bool run_engine::is_cancelled_after_end() const {
  return backend_.supports(codec::feature::run_endings) && state_.phase == run_phase::failed &&
         journal_.cancellation().time_ms > journal_.header().ended_ms;
}

encoded_outcome run_engine::resume() {
  if (!is_unfinished()) return reject_finished();
  timer_ms_.reset();  // an operator may have cancelled it
  continue_run(false);
  return save();
}

encoded_outcome run_engine::wake(std::string_view message) {
  if (message == run_order::terminate_unfinished && !is_unfinished()) return reject_finished();
  if (message == run_order::terminate || message == run_order::terminate_unfinished) {
    return terminate("an operator terminated the run");
  }
  if (message == run_order::retry) return retry();
  if (message == run_order::retry_now) return retry_now();
  if (state_.phase.empty()) return unchanged();
  if (message == run_order::erase) return erase();
  if (message == run_order::pause_with_type) {
    pause_with_type();
    return save();
  }
  if (message == run_order::pause || message == run_order::unpause) {
    set_paused(message == run_order::pause);
    return save();
  }
  timer_ms_.reset();
  if (const auto from = journal_.header().review_from; from != 0) review_steps(from);
  if (!is_unfinished()) return wake_finished();
  for (const auto signal_name : admit_waiting_signals(journal_, backend_)) {
    proceed(record_kind::signal, signal_name);
  }
  if (is_unfinished()) do_timed_work();
  report_long_wait();
  return save();
}

encoded_outcome run_engine::wake_finished() {
  const auto& header = journal_.header();
  if (header.review_from != 0) return save();
  if (count_waiters(backend_) != 0) {
    report_to_waiters();
    return save();
  }
  if (journal_.totals().is_terminated && has_pending_work()) do_timed_work();
  if (has_signals_to_report()) {
    report_waiting_signals(journal_, backend_);
    return save();
  }
  if (header.has(run_mark::next_run) && !header.is_deleted) {
    return reason_to_keep_key().empty() ? start_next_run() : save();
  }
  // The retention may have been extended.
  const bool is_over =
      retention_end_ms() <= backend_.now_ms() && !has_pending_work() && !header.has(run_mark::held);
  return header.is_deleted || is_over ? erase() : save();
}

encoded_outcome run_engine::terminate(std::string why) {
  if (!is_unfinished() && !has_steps_to_stop()) return reject_finished();
  terminate_steps();
  if (is_unfinished()) fail(std::move(why));
  return save();
}

encoded_outcome run_engine::erase() {
  journal_.header().is_deleted = true;
  if (is_unfinished()) {
    terminate_steps();
    fail(name() + " was deleted");
  } else if (!journal_.totals().is_terminated) {
    stop_remaining_steps();
  }
  end_hold();
  report_if_owed();
  const bool holds_permits = journal_.totals().is_terminated && has_pending_work();
  if (journal_.header().review_from != 0 || holds_permits || count_waiters(backend_) != 0) {
    return save();
  }
  before_destroying();
  backend_.destroy();
  return unchanged();
}

/// Of a finished run that is deleted. Its children go on.
void run_engine::stop_remaining_steps() {
  const auto pending = journal_.totals().pending.first(SIZE_MAX);
  if (std::ranges::any_of(pending, [&](auto number) { return outlasts_termination(number); })) {
    for (const auto number : pending) {
      if (journal_.step(number).request.kind != step_kind::child) continue;
      journal_.append(
          {.kind = record_kind::result, .step = number, .how = as_how(step_state::abandoned)});
    }
    return terminate_steps();
  }
  // A worker's effects need the journal, and those in C++ only until they have a permit.
  for (const auto number : pending) {
    if (journal_.form() == journal_form::indexed || journal_.step(number).awaits_permit()) {
      stop_step(number);
    }
  }
}

std::vector<step_number> run_engine::steps_to_repeat() {
  const bool is_retry = state_.phase == run_phase::failed && !journal_.totals().is_terminated &&
                        !is_cancelled_after_end();
  if (!backend_.supports(codec::feature::step_repair) ||
      (!is_retry && state_.phase != run_phase::stuck)) {
    return {};
  }
  auto steps = steps_to_repair();
  // Cancelled children cannot continue, so only undo and cleanup steps may be repeated.
  const bool has_lost = is_retry && journal_.header().has(run_mark::lost_work);
  const bool repeats_rejected = is_retry || is_final_step(steps);
  std::erase_if(steps, [&](auto number) {
    const auto& step = journal_.step(number);
    if (has_rules_8() && step.has(record_flag::left_work)) return true;
    return !step.is_repeatable(repeats_rejected) || (has_lost && !step.has(record_flag::undo_step));
  });
  if (is_retry && !steps.empty() && backend_.supports(codec::feature::lossless_endings)) {
    step_set all;
    for (const auto number : steps) all.insert(number);
    for (const auto number : dropped_steps(reviewed_steps_max)) all.insert(number);
    steps = all.first(SIZE_MAX);
  }
  return steps;
}

void run_engine::keep_stopped_effects(std::vector<step_number>& steps) {
  std::erase_if(steps, [&](step_number number) {
    const auto& step = journal_.step(number);
    return step.request.kind != step_kind::effect || step.has(record_flag::shielded);
  });
}

std::string run_engine::reason_not_to_retry() {
  if (state_.phase != run_phase::failed) return "it is " + state_.phase + ", not failed";
  if (journal_.totals().is_terminated) return "it was terminated";
  if (is_cancelled_after_end()) return "it was cancelled after it had failed";
  const auto& header = journal_.header();
  if (const auto& parent = header.parent; parent.id != 0) {
    return "its parent " + std::string(parent.type) + "/" + printable(parent.key) +
           " was told of its failure";
  }
  const auto is_undone = [&](auto step) { return journal_.step(step).has(record_flag::undone); };
  if (header.has(run_mark::undone) && steps_to_repeat().empty()) {
    return "it was undone; start another run";
  }
  if (header.has(run_mark::lost_work) && steps_to_repeat().empty()) {
    return "it has cancelled its children, which cannot continue; start another run";
  }
  if (header.has(run_mark::undone | run_mark::left_work) &&
      std::ranges::any_of(steps_to_repeat(), is_undone)) {
    return "its child has undone its steps; start another run";
  }
  return {};
}

bool run_engine::can_retry() {
  return reason_not_to_retry().empty() && !steps_to_repeat().empty();
}

encoded_outcome run_engine::retry() {
  const auto refuse = [&](const std::string& why) {
    return reject(name() + " cannot be retried: " + why);
  };
  if (state_.phase.empty()) return reject_finished();
  if (const auto why = reason_not_to_retry(); !why.empty()) return refuse(why);
  auto& header = journal_.header();
  const auto dropped = backend_.supports(codec::feature::lossless_endings)
                           ? dropped_steps(SIZE_MAX)
                           : std::vector<step_number>();
  header.ended_ms = 0;
  header.mark(run_mark::undoing | run_mark::undone | run_mark::left_work | run_mark::stopped,
              false);
  if (!repeat_failed_steps(dropped)) {
    return refuse("no failed step has ended it, or another step has started since");
  }
  return save();
}

encoded_outcome run_engine::retry_now() {
  // Effects go on after the end of their run.
  if (!is_unfinished() && !has_pending_work()) return reject_finished();
  for (const auto number : journal_.totals().pending.first(SIZE_MAX)) {
    if (journal_.step(number).request.kind == step_kind::effect) end_retry_delay(number);
  }
  return save();
}

// ---- phases ------------------------------------------------------------------------------------

void run_engine::set_phase(std::string_view phase, std::string why) {
  state_.phase = phase;
  state_.error = as_final({error_code::refused, std::move(why), {}}).message;
  backend_.publish(encode_value(run_event{state_.phase, state_.error}));
}

void run_engine::become_stuck(std::string why) {
  journal_.header().awaited.clear();
  set_phase(run_phase::stuck, std::move(why));
  backend_.log("the run is stuck: " + state_.error);
}

void run_engine::show_error(std::string_view why) {
  state_.error = as_final({error_code::refused, std::string(why), {}}).message;
}

void run_engine::complete(std::string_view result) {
  const auto bytes_max = backend_.supports(codec::feature::large_results)
                             ? run_result_bytes_max
                             : level_4_result_bytes_max;
  if (result.size() > bytes_max && journal_.form() != journal_form::single_field) {
    // Otherwise a cancellation could not end the run that this has made stuck.
    if (has_rules_8() && journal_.cancellation().number != 0 && !is_in_shield(journal_)) {
      return demand_undo();
    }
    return become_stuck("the run's result has more than " + std::to_string(bytes_max) + " bytes");
  }
  if (journal_.form() == journal_form::single_field && result.size() > short_value_bytes_max &&
      !journal_.has_room(result.size())) {
    return become_stuck(run_is_full(journal_, "the run's result"));
  }
  journal_.append({.kind = record_kind::end, .value = result});
  set_phase(run_phase::completed);
  finish();
}

void run_engine::fail(std::string why) {
  set_phase(run_phase::failed, std::move(why));
  if (journal_.totals().is_terminated && journal_.header().has(run_mark::owned)) note_left_work();
  finish();
  if (backend_.supports(codec::feature::run_endings) && !journal_.totals().is_terminated &&
      (is_strict() || has_pending(step_kind::effect))) {
    review_steps();  // see is_given_up()
  }
}

void run_engine::finish() {
  auto& header = journal_.header();
  header.awaited.clear();
  header.ended_ms = backend_.now_ms();
  // A held run has reported its completion, and its parent asks for anything that follows.
  if (state_.phase == run_phase::completed) header.mark(run_mark::stopped, false);
  if (!header.has(run_mark::held)) {
    hold_for_owner();
    // Its parent must not begin to undo while an attempt or a call of this run is in flight.
    header.mark(run_mark::owes_report, has_rules_8() && header.parent.id != 0 &&
                                           state_.phase == run_phase::failed &&
                                           !journal_.totals().is_terminated);
    if (header.parent.id != 0 && has_reported()) report_to_parent();
  }
  review_children();
  if (backend_.supports(codec::feature::unread_reports) && !header.is_deleted) {
    header.mark(run_mark::next_run, report_queued_signals(journal_, backend_));
  }
}

void run_engine::report_to_waiters() {
  if (state_.phase == run_phase::failed) {
    // The response has no other place for the mark, without which a waiter is stuck.
    const bool is_rejection = (reported_marks() & run_mark::rejected) != 0;
    return respond_to_waiters(backend_, is_rejection ? std::to_string(run_mark::rejected) : "",
                              {error_code::refused, state_.error, {}});
  }
  respond_to_waiters(backend_, journal_.result(), {});
}

bool run_engine::declares_rules_8() const {
  const auto& stored = backend_.active_schema();
  // A version is active for a few entries before its schema is stored.
  return stored.version < backend_.version() ||
         handler_in(stored, type_, cpp_rules_8_name) != nullptr;
}

void run_engine::begin_journal(std::string_view input, bool reuses_keys, std::int64_t time_ms) {
  const bool is_level_8 = backend_.supports(codec::feature::workflow_rules) && declares_rules_8();
  journal_.begin(
      new_form(), input, time_ms,
      (reuses_keys ? record_flag::reuses_keys : 0) | (is_level_8 ? record_flag::rules_8 : 0));
  auto& header = journal_.header();
  if (has_rules_8()) header.mark(run_mark::lost_work, false);  // of the children that it gave up
  header.mark(run_mark::rules_8, is_level_8);
  if (is_level_8) header.mark(run_mark::strict);
  header.seed_high = backend_.random();
  header.seed_low = backend_.random();
  header.restarted_ms = time_ms;
  header.progress = header.review_from = 0;
  header.awaited.clear();
  state_.version = backend_.version();
}

bool run_engine::restart(std::string_view input, bool keeps_cancellation) {
  std::vector<run_record> kept;
  if (const auto& cancelled = journal_.cancellation();
      cancelled.number != 0 && keeps_cancellation) {
    kept.push_back({.kind = record_kind::cancellation, .time_ms = cancelled.time_ms});
  }
  for (const auto& record : queued_signal_records(journal_)) kept.push_back(record);
  if (new_form() == journal_form::single_field) {
    journal trial;
    for (const auto& record : kept) trial.append(record);
    if (!trial.has_room(input.size())) {
      become_stuck(run_is_full(trial, "the input of restart()"));
      return false;
    }
  }
  keep_children();
  if (!journal_.header().has(run_mark::owned)) journal_.header().mark(run_mark::left_work, false);
  const auto time_ms = backend_.supports(codec::feature::turn_times)
                           ? time_of_restart(journal_, backend_.now_ms())
                           : backend_.now_ms();
  begin_journal(journal_.keep(std::string(input)), journal_.reuses_keys(), time_ms);
  for (const auto& record : kept) journal_.append(record);
  review_children();
  return true;
}

void run_engine::keep_children() {
  if (!backend_.supports(codec::feature::run_endings) || !has_pending(step_kind::child)) return;
  const bool stops = follows_stop_rule();
  for (const auto number : journal_.totals().pending.first(SIZE_MAX)) {
    const auto& step = journal_.step(number);
    if (step.request.kind != step_kind::child) continue;
    keep_earlier_child(backend_, {step.request.type, step.request.key, id_of_child(number)},
                       stops && !step.has(record_flag::shielded));
  }
}

// ---- pending steps -----------------------------------------------------------------------------

/// Each command of a finished run may ask this, so it lists the steps only until it finds one.
step_number run_engine::first_pending(step_kind kind) const {
  return first_pending_step(journal_, [&](const journal_step& one) {
    return one.request.kind == kind && !awaits_other_run(one.request);
  });
}

bool run_engine::has_pending(step_kind kind) const {
  return first_pending(kind) != 0;
}

bool run_engine::has_steps_to_stop() {
  if (!backend_.supports(codec::feature::run_endings) || state_.phase.empty() ||
      journal_.totals().is_terminated) {
    return false;
  }
  return has_running_work();
}

void run_engine::stop_child(step_number number, bool terminates) {
  const auto& child = journal_.step(number).request;
  if (undoes_child(child) && !terminates) return;
  if (is_strict()) journal_.header().mark(run_mark::lost_work);
  const auto cancels = has_rules_8() ? parent_order::stop : parent_order::cancel;
  send_order({child.type, child.key, id_of_child(number)},
             terminates ? parent_order::terminate : cancels);
}

/// Unless the run is strict, an effect that has started together with the failure, such as an
/// alert, still gets its permit.
bool run_engine::is_given_up(step_number number) {
  const auto& step = journal_.step(number);
  if (!backend_.supports(codec::feature::run_endings) || state_.phase != run_phase::failed ||
      step.request.kind != step_kind::effect) {
    return false;
  }
  if (is_strict() || (is_cancelled_after_end() && !step.has(record_flag::shielded))) return true;
  return step.awaits_permit() && !has_begun(number) && step.started_ms < journal_.header().ended_ms;
}

void run_engine::terminate_steps() {
  journal_.append({.kind = record_kind::termination, .time_ms = backend_.now_ms()});
  review_steps();
}

void run_engine::review_steps(step_number from) {
  const auto& totals = journal_.totals();
  auto batch = totals.pending.first(reviewed_steps_max + 1, from);
  journal_.header().review_from = batch.size() > reviewed_steps_max ? batch.back() : 0;
  if (batch.size() > reviewed_steps_max) batch.pop_back();
  for (const auto number : batch) {
    const auto& step = journal_.step(number);
    const auto kind = step.request.kind;
    const bool is_cancelled = stops_everything() || (number <= totals.steps_before_cancellation &&
                                                     !step.has(record_flag::shielded));
    if (kind == step_kind::child && (totals.is_terminated || is_cancelled)) {
      stop_child(number, totals.is_terminated);
    }
    if (!totals.is_terminated) {
      is_given_up(number) ? end_retries(number) : review_step(number);
    } else if (!outlasts_termination(number)) {
      terminate_step(number);
    }
  }
  auto& next = journal_.header().review_from;
  if (next != 0) return;
  const bool has_more_children = review_other_children();
  if (review_earlier_effects() || has_more_children) next = totals.steps + 1;
}

void run_engine::terminate_step(step_number number) {
  const auto kind = journal_.step(number).request.kind;
  const bool is_idle = kind == step_kind::sleep || kind == step_kind::signal ||
                       (kind == step_kind::effect &&
                        backend_.supports(codec::feature::run_endings) && !has_begun(number));
  stop_step(number);
  journal_.append({.kind = record_kind::result,
                   .time_ms = backend_.now_ms(),
                   .step = number,
                   .how = as_how(is_idle ? step_state::abandoned : step_state::uncertain)});
}

void run_engine::report_unread(step_number number, std::size_t others) {
  const auto& request = journal_.step(number).request;
  auto why =
      "the workflow has ended without reading the failure of " + describe_step(number, request);
  if (others != 0) why += ", or those of " + std::to_string(others) + " other steps";
  backend_.add_dead_letter(request.name, why.append(": ").append(journal_.payload_of(number)));
}

void run_engine::report_late_failure(std::string_view why, bool is_of_child) {
  if (state_.phase.empty() && is_of_child && why != terminated_with_parent &&
      backend_.supports(codec::feature::lossless_endings)) {
    return backend_.add_dead_letter(
        "run",
        "a child has failed after its parent had expired or been deleted: " + std::string(why));
  }
  if (!backend_.supports(codec::feature::unread_reports) || state_.phase.empty() ||
      journal_.totals().is_terminated) {
    return;
  }
  backend_.add_dead_letter(
      "run", "a step has failed after the workflow had started again: " + std::string(why));
}

// ---- saving ------------------------------------------------------------------------------------

std::int64_t run_engine::retention_end_ms() const {
  return journal_.header().ended_ms +
         static_cast<std::int64_t>(backend_.active_schema().workflow_retention_ms);
}

bool run_engine::has_pending_work() {
  return backend_.supports(codec::feature::outstanding_steps) &&
         first_pending_step(journal_, [](const journal_step& one) {
           return one.request.kind == step_kind::effect ||
                  (one.request.kind == step_kind::call && !awaits_other_run(one.request));
         }) != 0;
}

/// Reporting removes them, so it waits for as long as `retry` may need them.
bool run_engine::has_signals_to_report() {
  const auto& header = journal_.header();
  return backend_.supports(codec::feature::unread_reports) && !header.waiting.empty() &&
         !header.is_deleted &&
         (retention_end_ms() <= backend_.now_ms() || header.has(run_mark::next_run) ||
          steps_to_repeat().empty());
}

std::optional<std::int64_t> run_engine::next_wake_ms() {
  const auto& header = journal_.header();
  if (header.review_from != 0) return 0;
  if (run_phase::is_final(state_.phase) && count_waiters(backend_) != 0) return 0;
  if (journal_.totals().is_terminated && has_pending_work()) return next_work_ms();
  if (header.is_deleted) return 0;
  if (run_phase::is_final(state_.phase)) {
    if (has_signals_to_report()) return 0;
    // The command that ends the last step or the hold sets the timer again.
    if (header.has(run_mark::next_run)) {
      return reason_to_keep_key().empty() ? std::optional<std::int64_t>(0) : std::nullopt;
    }
    if (retention_end_ms() <= backend_.now_ms() &&
        (header.has(run_mark::held) || has_pending_work())) {
      return std::nullopt;
    }
    return retention_end_ms();
  }
  if (has_signals_to_admit(journal_, backend_)) return 0;
  const auto work_ms = next_work_ms();
  if (!header.has(run_mark::awaits_children) ||
      !backend_.supports(codec::feature::workflow_rules)) {
    return work_ms;
  }
  return std::min(work_ms.value_or(header.ended_ms), header.ended_ms);  // see report_long_wait()
}

encoded_outcome run_engine::save_if_marked() {
  return journal_.header().marks != 0 ? save() : unchanged();
}

encoded_outcome run_engine::save() {
  restart_if_idle();
  review_stopping();
  report_if_owed();
  settle_if_idle();
  before_saving();
  const auto wake_ms = next_wake_ms();
  // A run that has outlasted its retention has no timer, even if that has been extended since.
  const bool may_lack_timer =
      backend_.supports(codec::feature::outstanding_steps) && run_phase::is_final(state_.phase);
  if (wake_ms != timer_ms_ || (wake_ms && may_lack_timer)) set_timer(wake_ms);
  replaced_field_ = std::exchange(state_.journal, raft::bytes(journal_.save()));
  return unchanged();
}

}  // namespace troupe::durable
