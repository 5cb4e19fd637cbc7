#include "durable/workflow/cpp_run.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "codec/checksum.hpp"
#include "codec/feature.hpp"
#include "durable/effects/failure_facts.hpp"
#include "durable/effects/retry_stop.hpp"
#include "durable/workflow/earlier_steps.hpp"
#include "durable/workflow/live_schema.hpp"
#include "durable/workflow/run_progress.hpp"
#include "durable/workflow/schema_lookup.hpp"
#include "troupe/context.hpp"
#include "troupe/outcome.hpp"

namespace troupe::durable {

namespace {

/// Of the arguments that one `retry` sends again for dropped effects. A handler may write 4 MiB.
constexpr std::size_t redone_bytes_max = std::size_t{1} << 20U;

}  // namespace

cpp_run::cpp_run(run_store& store)
    : run_engine(store.definition.name, store.state, store.backend, store.journal), store_(store) {
  note_timer();
}

journal_form cpp_run::new_form() const {
  return backend_.supports(codec::feature::segmented_journals) ? journal_form::segmented
                                                               : journal_form::single_field;
}

// ---- starting ----------------------------------------------------------------------------------

bool cpp_run::declares(std::string_view rule_name) const {
  return handler_in(backend_.active_schema(), store_.definition.name, rule_name) != nullptr;
}

std::string cpp_run::problem_of_rule() const {
  using codec::feature;
  if (!backend_.supports(feature::strict_runs) && declares(strict_rule_name)) {
    return needs_level_message(feature::strict_runs, "a workflow with cancellation_rule::strict");
  }
  if (backend_.supports(feature::stop_rule) || !declares(stop_rule_name)) return {};
  return needs_level_message(feature::stop_rule, "a workflow with cancellation_rule::stop");
}

void cpp_run::record_options() {
  if (declares(strict_rule_name)) journal_.header().mark(run_mark::strict);
  if (is_strict() || declares(stop_rule_name)) {
    journal_.append({.kind = record_kind::options, .value = stop_options});
  }
}

encoded_outcome cpp_run::start_with(std::string_view input, const run_parent& parent,
                                    const first_signal& first, bool reuses_key, child_bond bond) {
  if (parent.id != 0 && input.empty()) return reject(name().append(child_is_gone));
  if (state_.phase.empty() || (reuses_key && !is_unfinished())) {
    if (auto problem = problem_of_rule(); !problem.empty()) return reject(std::move(problem));
  }
  return start(input, codec::checksum64(input), parent, first, reuses_key, bond);
}

/// The first pass is left to the timer, so that a loop of restarts does not block the shard.
void cpp_run::begin_again(std::string_view input, bool keeps_cancellation) {
  if (auto problem = problem_of_rule(); !problem.empty()) return become_stuck(std::move(problem));
  keep_earlier_steps(store_);
  if (!restart(input, keeps_cancellation)) return;
  record_options();
  review_steps();  // the earlier ones, if the cancellation was kept
}

// ---- passes ------------------------------------------------------------------------------------

/// A running run awaits nothing only before the first pass of a journal, or after one that has
/// started all that a command may.
void cpp_run::proceed(record_kind arrived, std::string_view signal_name) {
  if (!may_run_function()) return;
  if (arrived == record_kind::start) record_options();
  const auto ends_wait = [&](step_number number) {
    const auto& step = journal_.step(number);
    if (arrived == record_kind::result) return step.state != step_state::pending;
    return arrived != record_kind::signal ||
           (step.request.kind == step_kind::signal && step.request.name == signal_name);
  };
  const auto& awaited = journal_.header().awaited;
  if (!awaited.empty() && std::ranges::none_of(awaited, ends_wait)) return;
  replay pass(store_);
  conclude(pass, pass.run());
}

void cpp_run::conclude(const replay& pass, pass_result result) {
  using end = pass_result::end;
  auto& header = journal_.header();
  if (!result.has_diverged) header.progress = pass.progress();
  if (!result.has_diverged && !pass.progress_value().empty()) {
    store_progress(backend_, pass.progress_value());
  }
  header.awaited = std::move(result.awaited);
  for (const auto number : pass.stopped_children()) give_up_child(number);
  const bool has_returned = result.how == end::completed || result.how == end::restarted;
  if (has_returned && undo_if_work_is_lost()) return;
  if (result.how == end::restarted && refuses_restart(pass.has_undo_steps())) return;
  if (result.how == end::restarted && postpones_restart()) return;
  if (!result.has_diverged && pass.has_begun_undoing()) note_undoing();
  if (backend_.supports(codec::feature::strict_runs)) {
    note_undo_outcome(pass.has_undone(), result.how != end::waiting && pass.has_left_work());
    header.mark(run_mark::has_undo,
                is_strict() && result.how == end::completed && pass.has_undo_steps());
  }
  switch (result.how) {
    case end::waiting:
      if (backend_.supports(codec::feature::run_endings)) show_error(pass.error_while_undoing());
      return;
    case end::stuck:
      become_stuck(std::move(result.text));
      return prepare_repair(pass, result.has_diverged);
    case end::restarted:
      if (backend_.supports(codec::feature::unread_reports)) report_failures(pass.unread_steps());
      if (has_rules_8()) report_lost_steps(pass.has_unseen_refusal());
      return begin_again(result.text, store_.is_stopping() || !pass.has_thrown_cancelled());
    case end::failed:
      fail(std::move(result.text));
      prepare_repair(pass, false);
      break;
    case end::completed:
      if (has_rules_8()) report_lost_steps(pass.has_unseen_refusal());
      complete(result.text);
      break;
  }
  if (is_unfinished()) return;
  auto unread = pass.unread_steps();
  for (const auto number : has_rules_8() ? pass.steps_in_doubt() : std::vector<step_number>()) {
    std::erase(unread, number);
    if (journal_.step(number).state == step_state::completed) {
      report_cancelled(number);
      continue;
    }
    const auto& request = journal_.step(number).request;
    backend_.add_dead_letter(request.name, describe_step(number, request) +
                                               " may have taken effect, and has no undo step");
  }
  report_failures(unread);
}

void cpp_run::report_cancelled(step_number unread) {
  const auto& step = journal_.step(unread);
  const bool has_completed = step.state == step_state::completed;
  // A new leader assumes that any rejected effect may have had an earlier attempt.
  const bool is_unknown = (step.has(record_flag::may_have_run) && !has_rules_8()) ||
                          (step.state == step_state::uncertain && !step.has_never_run());
  if (!has_completed && !is_unknown) return;
  backend_.add_dead_letter(step.request.name,
                           describe_step(unread, step.request) + " was cancelled but " +
                               (has_completed ? "has completed" : "may have run") +
                               ", and has no undo step");
}

void cpp_run::report_failures(const std::vector<step_number>& unread) {
  if (!backend_.supports(codec::feature::run_operations)) return;
  for (const auto number : unread) {
    if (journal_.step(number).is_cancelled) report_cancelled(number);
  }
  const auto is_failure = [&](step_number number) {
    const auto& step = journal_.step(number);
    if (step.is_cancelled || awaits_other_run(step.request)) return false;
    const auto cancelled_at = journal_.cancellation().number;
    const bool is_uncertain = step.state == step_state::uncertain;
    // A cancellation is meant to fail children, and to end retries.
    const bool is_cancelled =
        cancelled_at != 0 && step.ended.number > cancelled_at && !step.has(record_flag::shielded) &&
        (step.request.kind == step_kind::child || (is_uncertain && store_.is_stopping()));
    return (is_uncertain || step.state == step_state::failed) && !is_cancelled;
  };
  const auto first = std::ranges::find_if(unread, is_failure);
  if (first == unread.end()) return;
  report_unread(*first, static_cast<std::size_t>(std::ranges::count_if(unread, is_failure) - 1));
}

// ---- repair ------------------------------------------------------------------------------------

void cpp_run::note(const run_record& record) {
  if (backend_.supports(codec::feature::step_repair) &&
      store_.has_room_for_result(short_value_bytes_max + 1)) {
    journal_.append(record);
  }
}

void cpp_run::prepare_repair(const replay& pass, bool has_diverged) {
  if (!backend_.supports(codec::feature::step_repair)) return;
  const bool is_retry = state_.phase == run_phase::failed;
  auto& steps = journal_.header().awaited;
  if (!has_diverged) steps = pass.steps_to_repair(is_retry);
  if (is_retry) return;
  const bool is_dead_end = !has_diverged && pass.is_uncertain() && steps.empty();
  note({.kind = record_kind::end,
        .flags = is_dead_end ? record_flag::undoes : 0,
        .how = as_how(run_ending::stuck),
        .ms = pass.time_reads()});
}

/// No pass has seen the trouble that has arrived while the run was stuck.
std::vector<step_number> cpp_run::steps_to_repair() {
  const auto& named = journal_.header().awaited;
  const auto last = journal_.totals().steps;
  if (!has_rules_8() || state_.phase != run_phase::stuck || stops_everything() || last == 0 ||
      journal_.step(last).has(record_flag::undo_step)) {
    return named;
  }
  step_set all;
  for (const auto number : named) all.insert(number);
  for (step_number number = 1; number <= last; ++number) {
    const auto& step = journal_.step(number);
    if (is_trouble(step) && !step.is_cancelled && !is_stopped(number)) all.insert(number);
  }
  return all.first(SIZE_MAX);
}

bool cpp_run::can_undo() const {
  const auto& totals = journal_.totals();
  if (has_rules_8() && totals.steps != 0) {  // not if it is stuck in its undo or cleanup steps
    const auto& last = journal_.step(totals.steps);
    return !last.has(record_flag::undo_step) || last.state == step_state::completed;
  }
  return totals.options == stop_options || (totals.stuck && totals.stuck->has(record_flag::undoes));
}

void cpp_run::continue_run(bool undoes) {
  ask_pending_children();
  if (state_.phase == run_phase::running) return;
  const auto stuck = journal_.totals().stuck;
  note({.kind = record_kind::resume,
        .flags = undoes ? record_flag::undoes : 0,
        .time_ms = backend_.now_ms(),
        .number = journal_.header().progress,
        .ms = stuck ? stuck->ms : 0});
  auto named = steps_to_repeat();
  if (undoes) {
    keep_stopped_effects(named);
    std::erase_if(named,
                  [&](auto number) { return has_rules_8() && is_trouble(journal_.step(number)); });
    for (const auto number : std::exchange(named, {})) store_.repeat_step(number, true);
  }
  set_phase(run_phase::running);
  const auto own_version = std::exchange(state_.version, backend_.version());
  std::optional<replay> pass(store_);
  auto result = pass->run();
  if (result.has_diverged && own_version != state_.version) {
    // The active version takes another path before the point at which the run is stuck.
    state_.version = own_version;
    result = pass.emplace(store_).run();
  }
  std::vector<step_number> steps;
  if (result.how == pass_result::end::stuck && !result.has_diverged && !undoes) {
    steps = pass->steps_to_repair(false);
  }
  // Fixed code may have reached another failure, which the operator has not seen.
  if (stuck) {
    std::erase_if(steps, [&](auto number) { return !std::ranges::binary_search(named, number); });
  }
  if (pass->repeat_steps(steps, false)) {
    journal_.header().progress = pass->progress();
    result = pass.emplace(store_).run();
  }
  conclude(*pass, std::move(result));
}

/// Only a stop ends an effect without an attempt. A strict run's failure also stops the others.
std::vector<step_number> cpp_run::dropped_steps(std::size_t count_max) {
  std::vector<step_number> numbers;
  const auto& header = journal_.header();
  // With rules 8, a run has that mark even if it has only waited, and then found nothing to undo.
  const bool is_undone = header.has(run_mark::undoing) && !has_rules_8();
  if (is_undone || journal_.cancellation().number != 0) return numbers;
  for (step_number number = 1; number <= journal_.totals().steps; ++number) {
    const auto& step = journal_.step(number);
    if (step.request.kind != step_kind::effect || !step.is_repeatable(false)) continue;
    const bool was_retrying = is_strict() && step.ended.time_ms >= header.ended_ms &&
                              !step.has(record_flag::at_most_once | record_flag::at_retry_limit);
    if ((step.has_never_run() || was_retrying) && numbers.size() < count_max) {
      numbers.push_back(number);
    }
  }
  return numbers;
}

/// The timer continues a run that awaits nothing.
void cpp_run::replay_to_undo() {
  journal_.append({.kind = record_kind::resume, .flags = record_flag::undoes});
}

bool cpp_run::repeat_failed_steps(const std::vector<step_number>& dropped) {
  std::optional<replay> pass(store_);
  const auto steps = journal_.totals().steps;
  if (pass->run().how != pass_result::end::failed || journal_.totals().steps != steps ||
      !pass->repeat_steps(pass->steps_to_repair(true), true)) {
    return false;
  }
  for (std::size_t bytes = 0; const auto number : dropped) {
    if (journal_.step(number).state == step_state::pending || bytes > redone_bytes_max) continue;
    if (journal_.step(number).request.limit == 0) bytes += journal_.arguments_of(number).size();
    store_.repeat_step(number, false);
  }
  journal_.header().parent.id = next_parent_id_;
  set_phase(run_phase::running);
  auto result = pass.emplace(store_).run();
  conclude(*pass, std::move(result));
  return true;
}

// ---- results -----------------------------------------------------------------------------------

step_number cpp_run::find_pending(std::uint64_t id) {
  for (auto number = journal_.totals().steps; number > 0; --number) {
    const auto& step = journal_.step(number);
    if (step.id == id && step.state == step_state::pending) return number;
  }
  return 0;
}

bool cpp_run::has_step(std::uint64_t id) {
  for (auto number = journal_.totals().steps; number > 0; --number) {
    if (journal_.step(number).id == id) return true;
  }
  return false;
}

encoded_outcome cpp_run::respond(const handler_input& response) {
  const auto number = find_pending(response.request_id);
  if (number == 0 && !has_step(response.request_id)) {
    const bool was_wait = end_earlier_step(store_, response.request_id);
    if (response.failure.code != error_code::ok && !was_wait) {
      end_earlier_child(backend_, std::to_string(response.request_id));  // it has not started
      report_late_failure(response.failure.message, false);
    }
    return save_if_marked();
  }
  if (number == 0) return unchanged();
  const auto kind = journal_.step(number).request.kind;
  const auto code = response.failure.code;
  // A permit and a child's result come as messages. After a purge, `resume` asks for them again.
  const bool is_purged =
      code == error_code::outcome_unknown && backend_.supports(codec::feature::run_operations);
  if (journal_.step(number).awaits_permit() ||
      (kind == step_kind::child && (code == error_code::ok || is_purged))) {
    return unchanged();
  }
  if (code == error_code::ok) return end_step(number, step_state::completed, response.message);
  if (has_rules_8() && kind != step_kind::effect) {
    const auto ended = outcome_of(number, response.failure, marks_in(response.message));
    return end_step(number, ended.how, response.failure.message,
                    ended.flags | (response.has_thrown ? record_flag::threw : 0));
  }
  const bool has_facts =
      kind == step_kind::effect && backend_.supports(codec::feature::step_repair);
  const auto facts = has_facts ? failure_facts::decode(response.message) : failure_facts{};
  if (const auto& step = journal_.step(number);
      step.is_cancelled && !step.was_uncertain && facts.has_not_begun) {
    return end_step(number, step_state::failed, cancelled_before_start);
  }
  // An effect has run before its result can be too large.
  const bool is_uncertain = code == error_code::outcome_unknown ||
                            (code == error_code::too_large && kind == step_kind::effect);
  const auto flags = flags_of_failure(number, response);
  // It has not stopped the run, so no repair repeats it.
  if ((flags & record_flag::at_most_once) != 0 && state_.phase != run_phase::running) {
    std::erase(journal_.header().awaited, number);
  }
  return end_step(number, is_uncertain ? step_state::uncertain : step_state::failed,
                  response.failure.message, flags,
                  std::min(facts.cause_bytes, response.failure.message.size()));
}

std::uint32_t cpp_run::flags_of_failure(step_number number, const handler_input& response) {
  const auto& step = journal_.step(number);
  if (step.request.kind == step_kind::call) return response.has_thrown ? record_flag::threw : 0;
  if (step.request.kind != step_kind::effect || !backend_.supports(codec::feature::safe_undo)) {
    return 0;
  }
  const auto facts = failure_facts::decode(response.message);
  auto flags = (facts.may_have_run || step.was_uncertain ? record_flag::may_have_run : 0) |
               (facts.at_most_once ? record_flag::at_most_once : 0);
  if (!backend_.supports(codec::feature::run_endings)) return flags;
  if (response.failure.code == error_code::too_large) flags |= record_flag::unstorable;
  if (facts.has_not_begun && !step.was_uncertain) flags |= record_flag::not_begun;
  if (facts.is_at_retry_limit && is_strict()) flags |= record_flag::at_retry_limit;
  return flags;
}

encoded_outcome cpp_run::end_step(step_number number, step_state how, std::string_view payload,
                                  std::uint32_t flags, std::size_t cause_bytes) {
  // Format 1 has no field that could separate the causes from the error.
  if (journal_.form() == journal_form::single_field) payload.remove_suffix(cause_bytes);
  const run_record result{.kind = record_kind::result,
                          .flags = flags,
                          .time_ms = backend_.now_ms(),
                          .step = number,
                          .how = as_how(how),
                          .ms = static_cast<std::int64_t>(cause_bytes),
                          .value = payload};
  const bool fits = store_.has_room_for_result(payload.size());
  fits ? journal_.append(result) : journal_.append_spilled(result);
  if (!fits && state_.phase == run_phase::running) {
    const auto step = describe_step(number, journal_.step(number).request);
    become_stuck(run_is_full(journal_, "the result of " + step));
  }
  if (!is_unfinished()) report_failures({number});
  if (has_rules_8() && may_run_function() && !stops_everything() && !is_stopped(number) &&
      is_trouble(journal_.step(number))) {
    journal_.header().awaited.clear();  // it ends any wait
  }
  proceed(record_kind::result, {});
  return save();
}

void cpp_run::stop_step(step_number number) {
  const auto& step = journal_.step(number);
  if (step.awaits_permit()) return store_.release_permit(step.request.key, step.id);
  if (step.request.kind != step_kind::effect) return;
  store_.stop_retries(number);  // tells an attempt that is running
  // The effect's row holds the permit, so it stays until the leader has seen that attempt return.
  if (step.request.limit == 0 || !backend_.supports(codec::feature::held_permits)) {
    backend_.cancel_effect(step.id);
  }
}

void cpp_run::set_paused(bool is_paused) {
  for (const auto number : journal_.totals().pending.first(SIZE_MAX)) {
    const auto& step = journal_.step(number);
    if (!step.awaits_permit()) continue;
    store_.release_permit(step.request.key, step.id);
    if (!is_paused) store_.repeat_step(number, true);
  }
}

bool cpp_run::is_stopped(step_number number) {
  return store_.is_stopping() && !journal_.step(number).has(record_flag::shielded);
}

void cpp_run::review_step(step_number number) {
  const auto& step = journal_.step(number);
  const bool precedes_undoing =
      has_rules_8() && stops_everything() && !step.has(record_flag::undo_step);
  if (is_stopped(number) || precedes_undoing) store_.stop_retries(number);
  // An effect without a permit ends at once. The timer continues a run that awaits nothing.
  if (precedes_undoing && may_run_function() && !journal_.totals().pending.contains(number)) {
    journal_.header().awaited.clear();
  }
}

/// Only the shard's leader knows which effects are between attempts.
void cpp_run::end_retry_delay(step_number number) {
  const auto& step = journal_.step(number);
  if (step.awaits_permit()) return;
  backend_.effect({.name = std::string(retry_wake_name)}, std::to_string(step.id));
}

bool cpp_run::review_earlier_effects() {
  const bool stops = store_.is_stopping() || is_cancelled_after_end() || stops_everything();
  if (stops && is_strict() && has_earlier_effects()) journal_.header().mark(run_mark::lost_work);
  return stop_earlier_effects(store_, stops);
}

bool cpp_run::has_earlier_effects() const {
  return durable::has_earlier_effects(store_);
}

bool cpp_run::follows_stop_rule() {
  return journal_.totals().options == stop_options;
}

/// Only the shard's leader knows more.
bool cpp_run::has_begun(step_number number) {
  const auto& step = journal_.step(number);
  return !step.awaits_permit() || step.was_uncertain;
}

void cpp_run::end_retries(step_number number) {
  store_.stop_retries(number);
}

// ---- parents and children ----------------------------------------------------------------------

bool cpp_run::has_parent(const child_message& parent) const {
  const auto& own = journal_.header().parent;
  return own.id == parent.id && own.type == parent.parent_type && own.key == parent.parent_key;
}

encoded_outcome cpp_run::retry_for(std::uint64_t request_id) {
  journal_.header().parent.id = 0;
  next_parent_id_ = request_id;
  return retry();
}

encoded_outcome cpp_run::take_permit(const child_message& grant) {
  const auto number = find_pending(grant.id);
  // After a rescue, another step may have the ID of the request.
  if (number == 0 || !journal_.step(number).awaits_permit() ||
      journal_.step(number).request.key != grant.parent_key) {
    store_.release_permit(grant.parent_key, grant.id);
    return unchanged();
  }
  // The next batch of review_steps() ends this step, and returns the permit.
  if (journal_.totals().is_terminated || is_stopped(number) || is_given_up(number)) {
    return unchanged();
  }
  store_.start_permitted_step(number);
  return save();
}

encoded_outcome cpp_run::end_child(const child_message& ended) {
  if (ended.parent_type == limit_type) return take_permit(ended);
  const auto* const sender = backend_.sender();
  const actor_address from = sender == nullptr ? actor_address{} : *sender;
  const child_link child{from.type, from.key, std::to_string(ended.id)};
  const bool is_known = has_step(ended.id);
  if (ended.parent_key == settled_word) return note_child_settled(child, is_known);
  const auto number = find_pending(ended.id);
  // A termination has ended the step, but the child may be held.
  if (number == 0 && is_known && !journal_.totals().is_terminated) return unchanged();
  const auto marks = marks_in(ended.parent_key);
  const auto flags = note_child_end(child, marks, number);
  if (number == 0) {
    if ((marks & run_mark::busy) != 0) return unchanged();
    if (!end_earlier_child(backend_, child.id) && ended.is_failed) {
      report_late_failure(ended.payload.view(), true);
    }
    return save_if_marked();
  }
  if (has_rules_8()) {
    const auto failure = ended.is_failed
                             ? error{error_code::refused, std::string(ended.payload.view()), {}}
                             : error{};
    const auto reported = outcome_of(number, failure, marks);
    const bool has_no_text =
        undoes_child(journal_.step(number).request) && reported.how == step_state::completed;
    return end_step(number, reported.how, has_no_text ? std::string_view() : ended.payload.view(),
                    flags | reported.flags);
  }
  // An undone child fails with the cancellation, which is the success of the step that undoes it.
  if (undoes_child(journal_.step(number).request) &&
      (!ended.is_failed || ended.payload.view() == cancelled_error)) {
    return end_step(number, step_state::completed, {}, flags);
  }
  return end_step(number, ended.is_failed ? step_state::failed : step_state::completed,
                  ended.payload.view(), flags);
}

encoded_outcome cpp_run::undo_for_parent(const child_message& parent, std::uint64_t request_id) {
  if (has_parent(parent) && !journal_.header().is_deleted) return undo_for(request_id, {});
  store_.send_to_run(parent.parent_type, parent.parent_key, child_ended_name,
                     {.id = request_id,
                      .is_failed = true,
                      .payload = raft::bytes(name().append(deleted_before_undo))});
  return unchanged();
}

std::string cpp_run::id_of_child(step_number number) {
  return std::to_string(journal_.step(number).id);
}

void cpp_run::send_order(const child_link& child, parent_order order) {
  store_.send_to_run(child.type, child.key, cancel_child_name,
                     {.id = std::stoull(child.id),
                      .parent_key = std::string(word_of(order)),
                      .is_failed = order == parent_order::terminate});
}

void cpp_run::report_to_parent() {
  const auto& parent = journal_.header().parent;
  const auto why = reported_error();
  auto payload = why ? *why : std::string(journal_.result());
  store_.send_to_run(parent.type, parent.key, child_ended_name,
                     {.id = parent.id,
                      .parent_key = reported_marks() == 0 ? "" : std::to_string(reported_marks()),
                      .is_failed = why.has_value(),
                      .payload = raft::bytes(std::move(payload))});
}

void cpp_run::report_settled() {
  const auto& parent = journal_.header().parent;
  store_.send_to_run(parent.type, parent.key, child_ended_name,
                     {.id = parent.id, .parent_key = std::string(settled_word)});
}

/// An operator may have deleted a child or a limit, or purged its message.
void cpp_run::ask_pending_children() {
  for (const auto number : journal_.totals().pending.first(SIZE_MAX)) {
    const auto& step = journal_.step(number);
    if (step.awaits_permit()) {
      store_.release_permit(step.request.key, step.id);
      store_.repeat_step(number, true);
    }
    if (step.request.kind != step_kind::child) continue;
    store_.send_to_run(step.request.type, step.request.key, start_child_name,
                       {.id = step.id,
                        .parent_type = std::string(store_.definition.name),
                        .parent_key = backend_.key()});
  }
}

encoded_outcome cpp_run::answer_parent(const child_message& parent) {
  if (!has_parent(parent)) {
    const bool has_marks = backend_.supports(codec::feature::strict_runs);
    store_.send_to_run(parent.parent_type, parent.parent_key, child_ended_name,
                       {.id = parent.id,
                        .parent_key = has_marks ? std::to_string(run_mark::left_work) : "",
                        .is_failed = true,
                        .payload = raft::bytes(name() + " was deleted")});
  } else if (has_reported()) {
    report_to_parent();
  }
  return unchanged();
}

// ---- the timer ---------------------------------------------------------------------------------

std::optional<std::int64_t> cpp_run::next_work_ms() {
  if (may_run_function() && journal_.header().awaited.empty()) return 0;
  std::optional<std::int64_t> first;
  for (const auto number : journal_.totals().pending.first(SIZE_MAX)) {
    const auto& step = journal_.step(number);
    if (step.request.kind != step_kind::sleep || waits_for_children(step)) continue;
    first = std::min(first.value_or(step.due_ms), step.due_ms);
  }
  return first;
}

void cpp_run::do_timed_work() {
  const auto now_ms = backend_.now_ms();
  std::vector<std::pair<std::int64_t, step_number>> due;
  for (const auto number : journal_.totals().pending.first(SIZE_MAX)) {
    const auto& step = journal_.step(number);
    if (step.request.kind == step_kind::sleep && step.due_ms <= now_ms &&
        !waits_for_children(step)) {
      due.emplace_back(step.due_ms, number);
    }
  }
  std::ranges::sort(due);
  for (const auto& [due_ms, number] : due) {
    journal_.append({.kind = record_kind::result,
                     .time_ms = now_ms,
                     .step = number,
                     .how = as_how(step_state::completed)});
  }
  proceed(record_kind::result, {});
}

void cpp_run::set_timer(std::optional<std::int64_t> due_ms) {
  if (!due_ms) return backend_.cancel_timer(wake_timer);
  backend_.set_timer(wake_timer, *due_ms, *store_.c.actor_definition().find_handler(wake_name),
                     std::string(encoded_nothing));
}

}  // namespace troupe::durable
