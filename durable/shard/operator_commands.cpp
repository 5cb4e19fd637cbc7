// The commands with which an operator acts on actors, effects and dead letters.
#include <algorithm>
#include <utility>
#include <vector>

#include "actors/applying/handler_call.hpp"
#include "codec/feature.hpp"
#include "durable/shard/entry_run.hpp"
#include "durable/shard/handlers/admission.hpp"
#include "durable/shard/handlers/call_record.hpp"
#include "durable/shard/queues/backlogs.hpp"
#include "durable/shard/queues/event_log.hpp"
#include "durable/shard/queues/timer_table.hpp"
#include "durable/type_pauses.hpp"
#include "durable/workflow/live_schema.hpp"

namespace troupe::durable {
namespace {

std::string_view run_order_for(const control_command& control, const shard_write& w) {
  const auto action = control.action;
  if (action == actor_action::terminate_run) {
    const bool spares_finished =
        !control.timer.empty() && w.supports(codec::feature::lossless_endings);
    return spares_finished ? run_order::terminate_unfinished : run_order::terminate;
  }
  return action == actor_action::retry_run ? run_order::retry : run_order::retry_now;
}

/// The call under which the reply is stored. All operators share one caller, which no user has.
call_command call_for_control(const control_command& control) {
  return {.actor = control.actor,
          .name = "control " + std::to_string(static_cast<int>(control.action)),
          .message = control.timer,
          .caller = std::string(1, '\0'),
          .idempotency_key = control.idempotency_key};
}

/// The messages that the actor has sent for later, and the deadlines of its requests.
void erase_delayed_items(shard_write& w, const actor_address& actor) {
  w.batch.scan(row_key(row_kind::delayed, actor), {}, [&](auto /*key*/, auto value) {
    const auto item = decode_row<work_item>(value);
    remove_delayed(w, item);
    if (item.kind < work_kind::response) refund(w, item);
    // A response that finds no deadline is dropped.
    const bool is_awaited = item.kind == work_kind::response ||
                            (item.kind == work_kind::request && !item.has_deadline());
    if (is_awaited) settle_result(w, actor);
    return true;
  });
}

}  // namespace

reply entry_run::finish_with(const control_reply& done) {
  finish_writing();
  return reply::ok(encode_reply(done));
}

/// The engine first ends a run's steps, and may need further entries for that. It has nothing to do
/// with a run whose journal is damaged, or that an SDK's own engine has started.
void entry_run::erase_actor(const actor_address& actor) {
  // First, so that the watchers of an unfinished run still get the event of its end.
  if (w_.supports(codec::feature::erasure)) {
    erase_events(w_, actor);
    erase_dead_letters(w_, actor);
  }
  if (w_.supports(codec::feature::delayed_erasure)) erase_delayed_items(w_, actor);
  const bool is_run =
      w_.supports(codec::feature::run_operations) && active_.actors.at(actor.type).is_workflow;
  if (is_run && work_.order_run(actor, run_order::erase).code == error_code::ok) return;
  work_.delete_actor(actor);
}

reply entry_run::control_type(const std::string& type, bool pauses) {
  // A type that has been removed since can still be resumed.
  const bool is_known =
      type.empty() || (type != limit_type && active_.actors.contains(type)) ||
      std::ranges::count(w_.record.status.type_pauses, type, &type_pause::type) > 0;
  if (!is_known) {
    return failed_reply(error_code::invalid_argument, "type: is no actor or workflow of the app");
  }
  begin_writing();
  set_type_paused(w_.record.status, type, pauses);
  return finish_with({});
}

void entry_run::pause_actor(const actor_address& actor) {
  set_pause(w_, actor, pause_reason::by_operator);
  if (w_.supports(codec::feature::operator_pauses) && active_.actors.at(actor.type).is_workflow) {
    static_cast<void>(work_.order_run(actor, run_order::pause));
  }
}

/// A type is paused even if the restored version lacks it, because the faulty one may return.
reply entry_run::pause_again(const operator_pauses& kept) {
  begin_writing();
  for (const auto& type : kept.types) set_type_paused(w_.record.status, type, true);
  for (const auto& actor : kept.actors) {
    if (check_own_address(scope_, active_, actor).code == error_code::ok) pause_actor(actor);
  }
  return finish_with_status();
}

reply entry_run::operator()(const control_command& control) {
  const auto& actor = control.actor;
  if (control.action == actor_action::pause_type || control.action == actor_action::resume_type) {
    return control_type(actor.type, control.action == actor_action::pause_type);
  }
  if (control.action == actor_action::resume && actor == actor_address{}) {
    begin_writing();
    w_.record.status.backlogs.retry_position = w_.record.status.position;
    const control_reply resumed{.count = is_type_paused(w_.record.status, {}) ? 1U : 0U};
    set_type_paused(w_.record.status, {}, false);
    return finish_with(resumed);
  }
  auto problem = check_own_address(scope_, active_, actor);
  if (problem.code != error_code::ok) return failed_reply(std::move(problem));
  const auto call = call_for_control(control);
  call_record record(w_, call);
  if (auto repeated = record.find_reply()) {
    if (!repeated->success) return *std::move(repeated);
    return reply::ok(decode_reply<call_reply>(repeated->data).value().value);
  }
  begin_writing();
  control_reply done;
  const bool is_run =
      w_.supports(codec::feature::operator_pauses) && active_.actors.at(actor.type).is_workflow;
  const bool is_paused_run = is_run && backlog_of(w_, actor).pause == pause_reason::by_operator;
  switch (control.action) {
    case actor_action::pause:
      pause_actor(actor);
      break;
    case actor_action::resume:
      actors::allow_queries(actor.type, actor.key);
      forgive(w_, actor);
      end_pause(w_, actor);
      work_.pause_with_type(actor);
      if (is_paused_run && !is_paused_with_type(w_.batch, w_.record.status, actor)) {
        static_cast<void>(work_.order_run(actor, run_order::unpause));
      }
      // A paused run gets no turns.
      if (w_.mode.has_live_runs && actor.type != limit_type && is_live_type(active_, actor.type)) {
        static_cast<void>(work_.order_run(actor, {}));
      }
      break;
    case actor_action::purge:
      done.count = purge_inbox(w_, actor, false);
      break;
    case actor_action::erase:
      actors::allow_queries(actor.type, actor.key);
      done.was_absent = w_.supports(codec::feature::deletion_reports) &&
                        load_actor(w_.batch, w_.record, actor).revision == 0;
      erase_actor(actor);
      done.count = purge_inbox(w_, actor, true);
      done.was_absent = done.was_absent && done.count == 0;
      forgive(w_, actor);
      end_pause(w_, actor);
      break;
    case actor_action::terminate_run:
    case actor_action::retry_run:
    case actor_action::retry_steps_now:
      problem = work_.order_run(actor, run_order_for(control, w_));
      if (problem.code != error_code::ok) return failed_reply(std::move(problem));
      done.count = 1;
      break;
    case actor_action::cancel_timer: {
      if (is_run && w_.supports(codec::feature::workflow_rules)) {
        return failed_reply(error_code::invalid_argument,
                            "timer: a run would never wake without it; cancel the run instead");
      }
      const auto timer = find_timer(w_.batch, actor, control.timer);
      if (!timer) return failed_reply(error_code::invalid_argument, "timer: does not exist");
      remove_timer(w_, *timer);
      count_timer(w_, actor, false);
      try_again(w_, actor);
      break;
    }
    case actor_action::pause_type:
    case actor_action::resume_type:
      break;
  }
  record.store(encode_reply(call_reply{.value = encode_reply(done)}),
               active_.idempotency_key_ttl_ms);
  return finish_with(done);
}

reply entry_run::operator()(const cancel_effect_command& cancel) {
  auto effect = find_work(w_.batch, row_kind::effect, cancel.id);
  if (!effect) {
    return failed_reply(error_code::invalid_argument,
                        "effect " + std::to_string(cancel.id) + " is not pending");
  }
  begin_writing();
  work_.cancel_effect(*std::move(effect));
  return finish_with({.count = 1});
}

error entry_run::resolve_letter(work_item letter, bool retry) {
  if (retry) {
    if (auto full = admit_retry(w_, letter); full.code != error_code::ok) return full;
  }
  remove_dead_letter(w_, letter, retry);
  if (!retry) return {};
  letter.time_ms = w_.now_ms();
  letter.dead_letter_id = 0;
  letter.failed_ms = 0;
  letter.reason = {};
  letter.can_retry = false;
  if (letter.kind == work_kind::effect) {
    letter.id = w_.take_id();  // a driver looks only at IDs that it has not seen; the key stays
    add_effect(w_, letter);
  } else {
    work_.send(std::move(letter));
  }
  return {};
}

reply entry_run::operator()(const resolve_command& resolve) {
  const auto name = "dead letter " + std::to_string(resolve.id);
  auto letter = find_work(w_.batch, row_kind::dead_letter, resolve.id);
  if (!letter) return failed_reply(error_code::invalid_argument, name + " does not exist");
  if (resolve.retry && !letter->can_retry) {
    return failed_reply(error_code::invalid_argument,
                        name + " can only be dropped: its sender or its run has moved on");
  }
  begin_writing();
  auto full = resolve_letter(*std::move(letter), resolve.retry);
  return full.code == error_code::ok ? finish_with_status() : failed_reply(std::move(full));
}

reply entry_run::operator()(const resolve_all_command& resolve) {
  control_reply done{.until = resolve.until == 0 ? w_.record.status.next_id : resolve.until};
  std::vector<work_item> matching;
  std::uint64_t rows = 0;
  std::uint64_t bytes = 0;
  const auto from = std::max(resolve.from, w_.record.first_dead_letter);
  const auto visit = [&](std::string_view key, std::string_view value) {
    done.next = number_in(key);
    if (done.next >= done.until) return false;
    done.has_more = rows++ == w_.limits.tick_rows_max || bytes > w_.limits.entry_written_bytes_max;
    if (done.has_more) return false;
    bytes += value.size();
    auto letter = decode_row<work_item>(value);
    if (resolve.filter.matches(letter)) matching.push_back(std::move(letter));
    return true;
  };
  w_.batch.scan(row_key(row_kind::dead_letter), row_key(row_kind::dead_letter, from), visit);
  begin_writing();
  for (auto& letter : matching) {
    if (resolve.retry && !letter.can_retry) {
      ++done.skipped;
      continue;
    }
    auto full = resolve_letter(std::move(letter), resolve.retry);
    if (full.code != error_code::ok) return failed_reply(std::move(full));
    ++done.count;
  }
  return finish_with(done);
}

}  // namespace troupe::durable
