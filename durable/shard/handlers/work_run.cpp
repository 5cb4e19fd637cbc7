#include "durable/shard/handlers/work_run.hpp"

#include <algorithm>
#include <utility>

#include "codec/checksum.hpp"
#include "codec/feature.hpp"
#include "durable/effects/failure_facts.hpp"
#include "durable/encoding/start_signal.hpp"
#include "durable/encoding/value_codec.hpp"
#include "durable/reply_texts.hpp"
#include "durable/shard/handlers/admission.hpp"
#include "durable/shard/handlers/live_runs.hpp"
#include "durable/shard/handlers/owed_answers.hpp"
#include "durable/shard/queues/backlogs.hpp"
#include "durable/shard/queues/item_retries.hpp"
#include "durable/shard/queues/timer_table.hpp"
#include "durable/shard/storage/item_keys.hpp"
#include "durable/shard/types/type_options.hpp"
#include "durable/workflow/live_schema.hpp"
#include "durable/workflow/run_handlers.hpp"

namespace troupe::durable {
namespace {

/// Empty if the item needs no key, or gets one from its inbox.
std::string key_when_due(const shard_write& w, const work_item& item) {
  const bool is_lasting = w.mode.has_workers && w.supports(codec::feature::lasting_item_keys);
  return is_lasting ? scheduled_key(w.batch, w.record, item) : std::string();
}

/// See is_place_of_timer().
work_item place_of(const shard_write& w, const work_item& timer) {
  return {.kind = work_kind::timer,
          .id = timer.id,
          .time_ms = timer.time_ms,
          .actor = timer.actor,
          .timer_name = timer.timer_name,
          .effect_key = key_when_due(w, timer)};
}

/// Nullopt if it has been cancelled or replaced.
std::optional<work_item> current_timer(const state_view& view, const timer_ref& wanted) {
  auto timer = find_timer(view, wanted.actor, wanted.name);
  return timer && timer->id == wanted.id ? timer : std::nullopt;
}

/// Without it, a held child would stay forever.
bool concerns_hold(const work_item& item) {
  if (item.name != cancel_child_name) {
    return item.name == live_release_name || item.name == live_settled_name;
  }
  const auto order = decode_value<child_message>(item.payload);
  return order && order->parent_key == release_word;
}

/// For an item of a run. Permits, and the results of C++ children, arrive as messages.
bool continues_step(const work_item& item) {
  return item.kind == work_kind::response || is_place_of_timer(item) ||
         item.name == child_ended_name || item.name == live_permit_name || concerns_hold(item);
}

work_item response_to_request(const work_item& request, const std::string& name,
                              std::uint64_t now_ms, run_result result, std::string trace) {
  auto response = empty_response(request, name, now_ms);
  response.payload = std::move(result.response);
  // Without its reason, which a queue would not store.
  response.failure = {result.failure.code, std::move(result.failure.message), {}};
  response.trace = std::move(trace);
  return response;
}

run_result failed_with(error why) {
  return {handler_report::result::failed, std::move(why)};
}

run_result skipped_run(const shard_write& w) {
  return failed_with({error_code::refused,
                      "an operator skipped entry " + std::to_string(w.record.last_index) +
                          ", because one of its handlers crashed the process",
                      {}});
}

}  // namespace

work_run::work_run(const run_scope& scope, const schema& active, shard_write& w, bool is_skipped)
    : scope_(scope),
      active_(active),
      w_(w),
      is_skipped_(is_skipped),
      messages_(w, [&scope](const auto& request) { return response_name_for(scope.app, request); }),
      clock_ms_(w.handler_clock == nullptr ? 0 : w.handler_clock()) {}

bool work_run::has_budget() const {
  return handlers_ < w_.limits.entry_handlers_max &&
         message_bytes_ < w_.limits.entry_message_bytes_max &&
         written_bytes_ < w_.limits.entry_written_bytes_max &&
         (rows_ == 0 || rows_ < w_.limits.tick_rows_max);
}

bool work_run::must_wait(const work_item& item) {
  return (w_.mode.has_workers && !is_for_engine(scope_, item)) ||
         durable::must_wait(w_, item.actor);
}

void work_run::store() {
  messages_.store();
  store_backlogs(w_);
}

// ---- one handler -------------------------------------------------------------------------------

/// Never 0 for traced work, because W3C Trace Context forbids that span ID.
std::uint64_t work_run::span_of_next_handler(const std::string& link) const {
  if (link.empty()) return 0;
  if (worker_.given != nullptr && worker_.given->span != 0) return worker_.given->span;
  std::string input = "s";
  append_number(input, handlers_);
  return codec::checksum64(scope_.entry_id, input) | 1U;
}

/// No worker exports a span for the workflow engine, so a collector would miss it as a parent.
std::string work_run::link_after(const std::string& link, std::uint64_t span) const {
  const bool is_engine = w_.mode.has_live_runs && worker_.given == nullptr;
  return next_trace_link(link, is_engine ? 0 : span, w_.supports(codec::feature::unsampled_traces));
}

run_result work_run::invoke(handler_run& run, const actor_definition& type,
                            const handler_definition& handler, handler_input&& input) {
  if (!is_skipped_) {
    auto result = run.invoke(type, handler, std::move(input));
    if (w_.handler_clock != nullptr) elapsed_ms_ = w_.handler_clock() - clock_ms_;
    clock_ms_ += elapsed_ms_;
    return result;
  }
  return skipped_run(w_);
}

run_result work_run::invoke_engine(handler_run& run, const work_item& item) {
  return is_skipped_ ? skipped_run(w_) : run.invoke_engine(item);
}

run_result work_run::invoke_call(handler_run& run, const call_command& call,
                                 const public_handler& target) {
  if (w_.mode.has_workers) {
    return invoke_engine(run, {.actor = call.actor, .name = call.name, .payload = call.message});
  }
  if (!is_extended_start(call.name)) {
    return invoke(run, *target.type, *target.handler, {.message = call.message});
  }
  const auto parts = parts_of_call(call.name, call.message);
  const auto signal = signal_in(parts);
  return invoke(run, *target.type, *target.handler,
                {.message = parts.front().message,
                 .signal = {signal.name, signal.message},
                 .reuses_key = is_start_again(call.name)});
}

/// By the stored schema, because the replicas' programs may differ.
bool work_run::retries_exceptions(const work_item& item) const {
  // Only a request has a sender that waits, and can handle the error.
  if (w_.supports(codec::feature::kept_work) && item.kind != work_kind::request) return true;
  const auto found = active_.actors.find(item.actor.type);
  return w_.supports(codec::feature::retried_exceptions) && found != active_.actors.end() &&
         found->second.retries_exceptions;
}

void work_run::conclude(handler_run& run, const run_result& result, handler_report report) {
  report.how = result.how;
  report.log = run.take_log();
  report.elapsed_ms = elapsed_ms_;
  if (result.how == handler_report::result::returned) {
    const auto next_event = w_.record.cursor.event;
    report.has_changed = run.commit(w_, messages_);
    report.is_quiet = w_.record.cursor.event == next_event;
    report.warning = run.warning();
    written_bytes_ += run.written_bytes() + result.response.size();
    for (const auto id : run.cancelled()) {
      auto effect = find_work(w_.batch, row_kind::effect, id);
      if (effect && effect->actor == run.actor()) cancel_effect(*std::move(effect));
    }
  } else if (result.how == handler_report::result::failed) {
    report.exception = result.failure.message;
  }
  w_.reports->push_back(std::move(report));
  if (run.revision() != 0) pause_with_type(run.actor());
}

raft::expected<call_reply, error> work_run::run_call(const call_command& call,
                                                     const public_handler& target) {
  auto problem = check_not_paused(w_, call.actor);
  if (problem.code != error_code::ok) return raft::unexpected(std::move(problem));
  const auto span = span_of_next_handler(call.trace);
  handler_run run(scope_, call.actor, call.caller, handlers_++);
  run.set_trace(link_after(call.trace, span));
  auto result = invoke_call(run, call, target);
  if (result.how == handler_report::result::returned) {
    auto full = admit_call(w_, run);
    if (full.code != error_code::ok) return raft::unexpected(std::move(full));
  }
  conclude(run, result,
           {.actor = call.actor, .name = call.name, .trace = call.trace, .span = span});
  try_again(w_, call.actor);
  return call_reply{.failure = failure_for_client(result, w_.mode),
                    .value = std::move(result.response),
                    .cursor = w_.record.cursor,
                    .revision = run.revision(),
                    .position = w_.record.status.position};
}

const handler_definition* work_run::handler_of(const work_item& item) const {
  const auto* type = scope_.app.find_actor(item.actor.type);
  if (type == nullptr) return nullptr;
  if (awaits_cpp_run(scope_.app, item)) return type->find_handler(wake_name);
  const auto* named = type->find_handler(handler_behind(item.name));
  if (named != nullptr || item.kind != work_kind::response) return named;
  return type->find_handler(any_response_name);
}

raft::expected<run_result, pause_reason> work_run::run_item(const work_item& item,
                                                            std::uint64_t span, bool is_in_inbox) {
  const auto ordinal = handlers_++;
  message_bytes_ += size_of(item);
  const auto* const handler = handler_of(item);
  if (handler == nullptr && !w_.mode.has_workers) {
    return failed_with({error_code::refused, item.actor.type + " has no handler " + item.name, {}});
  }
  const std::string no_caller;
  handler_run run(scope_, item.actor, no_caller, ordinal);
  run.set_trace(link_after(item.trace, span));
  run.set_sender(item.sender);
  const bool is_start_message = item.kind == work_kind::message && item.sender.type.empty();
  if (is_start_message && w_.supports(codec::feature::repeated_starts)) run.keep_schedules();
  run_result result;
  if (awaits_cpp_run(scope_.app, item)) {
    result = invoke(run, *scope_.app.find_actor(item.actor.type), *handler,
                    {.message = run_result_name, .request_id = item.id});
    result.responds_later = result.how == handler_report::result::returned;
  } else if (!w_.mode.has_workers) {
    result = invoke(run, *scope_.app.find_actor(item.actor.type), *handler,
                    {.message = item.payload,
                     .request_id = item.id,
                     .failure = item.failure,
                     .has_thrown = item.has_thrown(),
                     .reuses_key = item.name == start_again_name});
  } else if (worker_.given == nullptr) {
    result = invoke_engine(run, item);
  } else {
    result = is_skipped_ ? skipped_run(w_) : run.adopt(*worker_.given, worker_.version);
    if (worker_.given->how == result_kind::returned) {
      worker_.is_in_step = result.how == handler_report::result::returned;
    }
  }
  if (result.how == handler_report::result::returned && !w_.supports(codec::feature::inboxes)) {
    auto full = admit_at_level_2(w_, run, item, result.response.size());
    if (full.code != error_code::ok) result = failed_with(std::move(full));
  } else if (result.how == handler_report::result::returned) {
    full_queue_ = awaited_tenant_queue(w_, run, item);
    const auto reason = !full_queue_.empty()
                            ? pause_reason::own_sends
                            : reason_to_wait(w_, run, item, result.response.size(), is_in_inbox);
    if (reason != pause_reason::none) {
      written_bytes_ += run.written_bytes();  // it has taken the time all the same
      return raft::unexpected(reason);
    }
    if (item.kind == work_kind::response && run.revision() == 0 &&
        item.id < backlog_of(w_, item.actor).destroyed_id) {
      run.keep_destroyed();
      worker_.is_in_step = false;
    }
    note_owed_answer(w_, item, result.responds_later);
    note_report_of_child(w_, item);
  }
  conclude(
      run, result,
      {.actor = item.actor,
       .name = w_.mode.has_workers && item.kind == work_kind::response ? "response" : item.name,
       .kind = item.kind == work_kind::call ? std::nullopt : std::optional(item.kind),
       .delay_ms = w_.now_ms() - std::min(w_.now_ms(), item.time_ms),
       .trace = item.trace,
       .span = span});
  if (result.is_exception && handler != nullptr && !handler->is_query && retries_exceptions(item)) {
    thrown_ = std::move(result.failure);
    return raft::unexpected(pause_reason::exception);
  }
  result.revision = run.revision();
  return result;
}

pause_reason work_run::try_item(const work_item& item, bool is_in_inbox) {
  if (item.kind == work_kind::response && item.has_deadline()) {
    return try_response_with_deadline(item, is_in_inbox);
  }
  if (!w_.mode.has_workers && item.name == live_permit_name && item.sender.type == limit_type) {
    receive_permit(item);
    return pause_reason::none;
  }
  const auto span = span_of_next_handler(item.trace);
  auto result = run_item(item, span, is_in_inbox);
  if (!result) return result.error();
  const auto how = result->how;
  const auto failure = result->failure;
  const bool has_returned = how == handler_report::result::returned;
  // Other work only turns into a dead letter, but a repeating timer adds one each time.
  if (!has_returned && !item.schedule.empty() && w_.supports(codec::feature::kept_work) &&
      is_shard_full(w_)) {
    return pause_reason::shard_full;
  }
  if (item.kind == work_kind::call) {
    finish_call(item, *std::move(result));
    if (item.is_async_call() && !has_returned) {
      auto letter = item;
      letter.reply_row.clear();  // it has the error now, and may have expired before a retry
      add_dead_letter(w_, std::move(letter), failure, true);
    } else if (worker_.given != nullptr && worker_.given->how == result_kind::lost) {
      add_dead_letter(w_, item, failure, false);
    }
    return pause_reason::none;
  }
  const auto* const answering =
      item.kind == work_kind::request ? response_name_for(scope_.app, item) : nullptr;
  if (answering != nullptr && !result->responds_later) {
    auto response = response_to_request(item, *answering, w_.now_ms(), *std::move(result),
                                        link_after(item.trace, span));
    response.can_retry =
        w_.supports(codec::feature::run_operations) && how == handler_report::result::failed;
    messages_.push(std::move(response));
  }
  if (has_returned) {
    if (item.kind == work_kind::response) settle_result(w_, item.actor);
  } else if (answering == nullptr || how == handler_report::result::failed) {
    add_dead_letter(w_, item, failure, answering == nullptr);
  }
  return pause_reason::none;
}

pause_reason work_run::try_response_with_deadline(const work_item& response, bool is_in_inbox) {
  ++rows_;
  const auto deadline = find_delayed(w_.batch, response.actor, response.id);
  if (!deadline) return pause_reason::none;
  auto first = response;
  first.timer_name.clear();  // so that its dead letter can be retried
  const auto reason = try_item(first, is_in_inbox);
  if (reason == pause_reason::none) remove_delayed(w_, *deadline);
  return reason;
}

// ---- messages ----------------------------------------------------------------------------------

void work_run::dispatch(const work_item& item) {
  if (!must_wait(item) && try_item(item, false) == pause_reason::none) return;
  // Only its turn pauses an actor, because a handler may then take the item's bytes into account.
  ++rows_;
  written_bytes_ += size_of(item);
  add_to_inbox(w_, item);
}

/// Older messages are left to a deliver entry, so that a call never waits for those of others. The
/// error responses of a skipped entry must reach their actors, so they are left too.
void work_run::deliver_own_messages() {
  if (is_skipped_ || messages_.stored() > 0) return;
  while (!messages_.empty() && has_budget()) dispatch(messages_.pop());
}

void work_run::deliver_waiting_work() {
  while (messages_.stored() > 0 && has_budget()) {
    const auto message = messages_.pop();
    if (!w_.supports(codec::feature::inboxes)) {
      dispatch(message);
      continue;
    }
    // Without a handler, which could add to this queue as fast as it is emptied.
    ++rows_;
    written_bytes_ += size_of(message);
    add_to_inbox(w_, message);
  }
  if (!w_.supports(codec::feature::inboxes)) return;
  const auto& status = w_.record.status;
  while (status.backlogs.undeclared_results > 0 && status.schema_version >= status.version &&
         has_budget()) {
    ++rows_;
    auto result = take_undeclared_result(w_);
    written_bytes_ += size_of(result.effect) + result.value.size();
    end_effect(std::move(result));
  }
  end_pauses(w_);
  review_type_pauses();
  while (has_turns(status) && has_budget()) {
    ++rows_;
    if (const auto actor = take_turn(w_)) run_turn(*actor);
  }
}

// ---- inboxes -----------------------------------------------------------------------------------

void work_run::pause_before(const work_item& first, pause_reason reason) {
  if (reason == pause_reason::own_sends && !full_queue_.empty()) {
    return await_queue(w_, first, full_queue_, full_tenant_queue(full_queue_));
  }
  set_pause(w_, first.actor, reason);
}

void work_run::run_turn(const actor_address& actor) {
  if (w_.mode.has_workers) return skip_to_work({actor});
  const auto& own = backlog_of(w_, actor);
  const bool is_paused = own.pause == pause_reason::by_operator ||
                         is_paused_with_type(w_.batch, w_.record.status, actor);
  for (std::uint64_t items = 0; own.inbox.count > 0; ++items) {
    const bool is_purged = own.first < own.purged_to;
    if (!is_purged && is_paused) return pause_with_type(actor);
    if (items == w_.limits.turn_items_max || (items > 0 && !has_budget())) {
      return add_turn(w_, actor);
    }
    const auto first = first_in_inbox(w_.batch, own);
    if (is_purged) {
      discard(first, own.first < own.deleted_to);
    } else if (waits_for_retry(w_, first)) {
      return;
    } else if (const auto reason = try_first_in_inbox(first); reason != pause_reason::none) {
      if (reason == pause_reason::exception) return retry_first_item(w_, first, thrown_);
      return pause_before(first, reason);
    }
    ++rows_;
    remove_from_inbox(w_, first);
  }
}

pause_reason work_run::try_first_in_inbox(const work_item& first) {
  if (!is_place_of_timer(first)) return try_item(first, true);
  auto timer = current_timer(w_.batch, {first.actor, first.timer_name, first.id});
  if (!timer) return pause_reason::none;
  timer->effect_key = first.effect_key;  // for its dead letter
  return try_timer(*timer);
}

void work_run::discard(const work_item& item, bool is_deleted) {
  written_bytes_ += size_of(item);
  // A run cannot end without the results of its steps, and a call must not be repeated.
  if (w_.supports(codec::feature::outstanding_steps) && !is_deleted && continues_step(item)) {
    const auto type = active_.actors.find(item.actor.type);
    if (type != active_.actors.end() && type->second.is_workflow) return add_to_inbox(w_, item);
  }
  if (is_place_of_timer(item)) {
    if (const auto timer = current_timer(w_.batch, {item.actor, item.timer_name, item.id})) {
      if (!timer->schedule.empty()) return static_cast<void>(repeat_timer(w_, *timer));
      remove_timer(w_, *timer);
      written_bytes_ += count_timer(w_, item.actor, false);
    }
    return;
  }
  if (item.kind == work_kind::call) {
    return finish_call(item, failed_with({error_code::refused,
                                          is_deleted ? "an operator deleted the actor"
                                                     : "an operator purged the call",
                                          {},
                                          error_reason::discarded}));
  }
  const bool is_response = item.kind == work_kind::response;
  if (!is_response && item.kind != work_kind::request) return;
  if (is_deleted && (is_response || item.sender == item.actor)) {
    if (item.has_deadline()) {
      const auto deadline = find_delayed(w_.batch, item.actor, item.id);
      if (!deadline) return;
      remove_delayed(w_, *deadline);
    }
    return settle_result(w_, item.actor);
  }
  if (is_response) {
    auto lost = item;
    lost.payload.clear();
    lost.reason = {};
    if (w_.supports(codec::feature::lasting_item_keys)) {
      lost.effect_key.clear();  // it is another item
      lost.failure = {error_code::outcome_unknown, "an operator purged the response", {}};
    }
    return messages_.push(std::move(lost));
  }
  const error why{
      error_code::refused, std::string(is_deleted ? deleted_receiver : purged_request), {}};
  if (const auto* const name = response_name_for(scope_.app, item)) {
    messages_.push(response_to_request(item, *name, w_.now_ms(), failed_with(why), item.trace));
  }
}

void work_run::delete_actor(const actor_address& actor, const char* why) {
  const std::string no_caller;
  handler_run run(scope_, actor, no_caller, 0);
  const bool exists = run.revision() != 0;
  run.commit_destruction(w_);
  mark_destroyed(w_, actor);
  forget_owed_answers(w_, actor);
  if (exists) {
    w_.reports->push_back({.actor = actor, .name = why, .has_changed = true});
  }
}

void work_run::expire_actors() {
  if (!messages_.empty()) return;  // they are in no inbox yet, and their receivers may look idle
  for (const auto& actor : take_idle_actors(w_)) delete_actor(actor, "(expire)");
}

// ---- timers ------------------------------------------------------------------------------------

/// A timer that must wait is no longer found by ticks.
pause_reason work_run::try_timer(const work_item& timer) {
  // First, because the handler may set it again or cancel it, and so that a failure changes
  // nothing.
  std::optional<work_item> next;
  if (timer.schedule.empty()) {
    remove_timer(w_, timer);
    written_bytes_ += count_timer(w_, timer.actor, false);
  } else {
    next = repeat_timer(w_, timer);
    written_bytes_ += size_of(timer);
  }
  const auto reason = try_item(timer, false);
  if (reason == pause_reason::none) return reason;
  next ? remove_timer(w_, *next) : static_cast<void>(count_timer(w_, timer.actor, true));
  add_timer(w_, timer);
  unindex_timer(w_, timer);
  return reason;
}

void work_run::fire_delayed(const timer_ref& due) {
  auto item = find_delayed(w_.batch, due.actor, due.id);
  if (!item) return;
  ++rows_;
  written_bytes_ += size_of(*item);
  if (item->kind == work_kind::timer) {  // see item_retries.hpp
    remove_delayed(w_, *item);
    return fire_retry(w_, *item);
  }
  if (item->kind == work_kind::response) {
    unindex_timer(w_, *item);  // the row stays until one response has been handled
  } else {
    remove_delayed(w_, *item);
    refund(w_, *item);
  }
  item->effect_key = key_when_due(w_, *item);
  messages_.push(*std::move(item));
}

void work_run::fire_timers() {
  if (w_.record.next_timer_ms > w_.now_ms()) return;
  for (const auto& due : due_timers(w_, w_.limits.entry_handlers_max)) {
    if (!has_budget()) break;
    if (due.name.empty()) {
      fire_delayed(due);
      continue;
    }
    // An earlier handler of this entry may have cancelled or replaced it.
    const auto timer = current_timer(w_.batch, due);
    if (!timer) continue;
    if (!must_wait(*timer) && try_timer(*timer) == pause_reason::none) continue;
    written_bytes_ += size_of(*timer);
    unindex_timer(w_, *timer);
    add_to_inbox(w_, place_of(w_, *timer));
  }
  update_next_timer(w_);
}

// ---- effects -----------------------------------------------------------------------------------

std::optional<work_item> work_run::response_to(const effect_result& result) const {
  // By the active schema, because a newer program may have a handler that the others do not.
  const auto& effect = result.effect;
  const auto* definition = scope_.app.find_effect(effect.name);
  const auto owner = active_.actors.find(effect.actor.type);
  if (definition == nullptr || owner == active_.actors.end()) return std::nullopt;
  auto failure = result.failure;
  if (!owner->second.handlers.contains(definition->response_name)) {
    if (!owner->second.handlers.contains(any_response_name)) return std::nullopt;
    if (failure.code != error_code::ok && !result.is_rejection) {
      failure.code = error_code::outcome_unknown;
    }
  }
  return work_item{.kind = work_kind::response,
                   .id = effect.id,
                   .time_ms = w_.now_ms(),
                   .actor = effect.actor,
                   .name = definition->response_name,
                   .payload = result.value,
                   .failure = std::move(failure),
                   .trace = effect.trace};
}

void work_run::end_effect(effect_result result) {
  const auto& status = w_.record.status;
  return_permit(result.effect);
  auto response = response_to(result);
  const bool is_answered = response.has_value();
  if (!is_answered && w_.supports(codec::feature::inboxes) &&
      status.schema_version < status.version) {
    // The active version may have the handler, but no leader has stored its schema yet.
    return add_undeclared_result(w_, result);
  }
  if (!is_answered) {
    settle_result(w_, result.effect.actor);
  } else if (result.is_cancelled) {
    messages_.push(*std::move(response));  // not inside the handler that has cancelled it
  } else {
    dispatch(*response);
  }
  // A workflow either handles an uncertain effect or is stuck, which is reported.
  const bool is_expected =
      result.is_cancelled ||
      (is_answered &&
       (result.is_rejection || active_.actors.at(result.effect.actor.type).is_workflow));
  if (result.failure.code != error_code::ok && !is_expected) {
    add_dead_letter(w_, std::move(result.effect), std::move(result.failure), !is_answered);
  }
}

void work_run::cancel_effect(work_item effect) {
  remove_effect(w_, effect);
  // The stored schema may not have this type yet, but every replica's program has run it.
  const auto* const owner = scope_.app.find_actor(effect.actor.type);
  // Only an effect with at_most_once is claimed, and no repair of another step may repeat it.
  const bool is_once = w_.supports(codec::feature::step_repair) && effect.is_claimed() &&
                       owner != nullptr && owner->is_workflow;
  end_effect({.effect = std::move(effect),
              .failure = {error_code::outcome_unknown,
                          "the effect was cancelled, and may or may not have run",
                          {}},
              .value = is_once ? failure_facts{.at_most_once = true}.encode() : "",
              .is_cancelled = true});
}

}  // namespace troupe::durable
