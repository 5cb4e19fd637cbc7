// The parts of work_run and handler_run that only worker apps use: a call joins the inbox, and a
// worker's result takes the place of running a handler.
#include <algorithm>
#include <utility>

#include "codec/feature.hpp"
#include "durable/encoding/level_4_merge.hpp"
#include "durable/shard/handlers/admission.hpp"
#include "durable/shard/handlers/call_record.hpp"
#include "durable/shard/handlers/live_runs.hpp"
#include "durable/shard/handlers/turn_reads.hpp"
#include "durable/shard/handlers/work_run.hpp"
#include "durable/shard/handlers/worker_tables.hpp"
#include "durable/shard/queues/backlogs.hpp"
#include "durable/shard/queues/event_log.hpp"
#include "durable/shard/queues/item_retries.hpp"
#include "durable/shard/queues/timer_table.hpp"
#include "durable/shard/storage/item_keys.hpp"
#include "durable/shard/types/held_items.hpp"
#include "durable/shard/types/result_check.hpp"
#include "durable/shard/types/result_merge.hpp"
#include "durable/shard/types/table_history.hpp"

namespace troupe::durable {

// ---- handler_run -------------------------------------------------------------------------------

run_result handler_run::adopt(const item_result& given, std::uint32_t worker_version) {
  using how = handler_report::result;
  if (given.how != result_kind::returned) {
    return {given.how == result_kind::rejected ? how::rejected : how::failed,
            as_final(given.failure)};
  }
  is_of_worker_ = true;
  const bool keeps_state = given.state.empty() && record_.revision != 0;
  version_ = keeps_state ? record_.version : worker_version;
  auto state = keeps_state ? record_.state : given.state;
  if (scope_.earlier != nullptr && !supports(codec::feature::lossless_going_back) && !keeps_state &&
      record_.revision != 0) {
    const auto& type = scope_.earlier->actors.at(actor_.type).state;
    state = merge_at_level_4(*scope_.earlier, type, record_.state, state);
    const auto why =
        check_value_size("the state, with the fields of later versions,", state.size());
    if (why.code != error_code::ok) return {how::failed, as_final(why)};
  }
  try {
    for (const auto& action : given.actions) perform(action);
    charge(state.size());
  } catch (const handler_failure& e) {
    return {how::failed, as_final({e.code(), e.what(), {}})};
  }
  if (scope_.mode.supports(codec::feature::lasting_item_keys)) {
    // The others get their keys from this entry's inbox or channel.
    const auto give_key = [this](work_item& scheduled) {
      scheduled.effect_key = new_item_key(scope_.entry_id, 'd', scheduled.id);
    };
    for (auto& message : messages_) {
      if (message.time_ms > scope_.shard.status.now_ms) give_key(message);
    }
    std::ranges::for_each(deadlines_, give_key);
    for (auto& [name, change] : timers_) {
      if (change.next) give_key(*change.next);
    }
  }
  state_ = state.empty() ? std::string(encoded_defaults) : std::move(state);
  return {.response = given.value};
}

void handler_run::perform(const worker_action& action) {
  const actor_definition to{.name = action.to.type};
  const handler_definition handler{.name = action.name};
  const auto due_ms = static_cast<std::int64_t>(std::min(
      std::max(scope_.shard.status.now_ms + action.after_ms, action.at_ms), action_ms_max));
  switch (action.kind) {
    case action_kind::send:
      if (action.after_ms == 0) return send(to, action.to.key, handler, action.payload);
      return send_at(due_ms, to, action.to.key, handler, action.payload);
    case action_kind::request: {
      const auto id = request(to, action.to.key, handler, action.payload);
      messages_.back().tag = action.label;
      charge(action.label.size());
      if (action.after_ms != 0) set_deadline(id, due_ms);
      return;
    }
    case action_kind::set_timer:
      if (auto schedule = schedule_of(action); !schedule.empty()) {
        return set_repeating_timer(action.label, std::move(schedule), handler, action.payload);
      }
      return set_timer(action.label, due_ms, handler, action.payload);
    case action_kind::cancel_timer:
      return cancel_timer(action.label);
    case action_kind::publish:
      return publish(action.payload);
    case action_kind::destroy:
      return destroy();
    case action_kind::put_row:
      return put_worker_row(action);
    case action_kind::erase_row:
      return erase_row(action.name, action.to.key);
    case action_kind::clear_table:
      return clear_rows(action.name);
  }
}

void handler_run::put_worker_row(const worker_action& action) {
  const auto& key = action.to.key;
  const auto stored = scope_.earlier != nullptr && !supports(codec::feature::lossless_going_back)
                          ? get_row(action.name, key)
                          : std::nullopt;
  if (!stored) return put_row(action.name, key, action.payload);
  const auto& table = scope_.earlier->actors.at(actor_.type).tables.at(action.name);
  auto row = merge_at_level_4(*scope_.earlier, table.element.front(), *stored, action.payload);
  const auto why = check_value_size("the row, with the fields of later versions,", row.size());
  if (why.code != error_code::ok) throw handler_failure(why.code, why.message);
  put_row(action.name, key, std::move(row));
}

void handler_run::stamp_tables(shard_write& w) {
  const auto stamp = hash('t', 0) | 1U;
  if (auto replaced = rows_.replaced(w.history->bytes_max())) {
    w.history->add(load_tables_stamp(w.batch, record_.tables_id), stamp, *std::move(replaced));
  }
  store_tables_stamp(w, record_.tables_id, stamp);
}

// ---- calls -------------------------------------------------------------------------------------

raft::expected<call_reply, error> work_run::queue_call(const call_command& call,
                                                       const std::string& reply_row) {
  auto problem = admit_to_inbox(w_, call);
  if (problem.code != error_code::ok) return raft::unexpected(std::move(problem));
  auto key = next_item_key(w_);
  const bool is_marked = call.is_async && w_.supports(codec::feature::kept_work);
  add_to_inbox(w_, {.kind = work_kind::call,
                    .id = call.id.sequence,
                    .time_ms = w_.now_ms(),
                    .actor = call.actor,
                    .name = call.name,
                    .payload = call.message,
                    .effect_key = key,
                    .trace = call.trace,
                    .tag = is_marked ? std::string(async_mark) : std::string(),
                    .caller = call.caller,
                    .reply_row = reply_row});
  return call_reply{.cursor = w_.record.cursor,
                    .position = w_.record.status.position,
                    .pending_key = std::move(key)};
}

void work_run::finish_call(const work_item& call, run_result result) {
  auto response = encode_reply(call_reply{.failure = failure_for_client(result, w_.mode),
                                          .value = std::move(result.response),
                                          .cursor = w_.record.cursor,
                                          .revision = result.revision,
                                          .position = w_.record.status.position});
  complete_call_record(w_, call, response, active_.idempotency_key_ttl_ms);
  w_.summary.turns.calls.push_back({call.effect_key, raft::bytes(std::move(response))});
}

// ---- turns -------------------------------------------------------------------------------------

std::optional<std::uint32_t> work_run::place_of_turn(const turn_basis& basis) {
  const auto& running = scope_.running();
  if (check_own_address(scope_, running, basis.actor).code != error_code::ok) return std::nullopt;
  const auto& own = backlog_of(w_, basis.actor);
  if (!may_have_turn(own) || own.first != basis.first || own.inbox.count < basis.items ||
      basis.version > running.version || !is_in_history(w_.batch, w_.record, basis.cursor)) {
    return std::nullopt;
  }
  const auto record = load_actor(w_.batch, w_.record, basis.actor);
  if (record.revision != basis.revision ||
      std::min(record.version, running.version) > basis.version) {
    return std::nullopt;
  }
  const auto offset = scope_.earlier != nullptr
                          ? find_next_item(w_.batch, w_.mode, running, own, record.state).offset
                          : 0U;
  if (!offset || (*offset > 0 && basis.items > 1)) return std::nullopt;
  const auto last_key = item_in_inbox(w_.batch, own, *offset + basis.items - 1).effect_key;
  const auto stamp = tables_stamp_of(scope_, basis.actor.type, record);
  // A turn of one item, or one that was read at level 3.
  if (digest_of(record.state, stamp, last_key) == basis.digest) return offset;
  if (!w_.supports(codec::feature::lasting_item_keys)) return std::nullopt;
  std::string keys;
  for (std::uint32_t i = 0; i + 1 < basis.items; ++i) {
    keys += item_in_inbox(w_.batch, own, i).effect_key;
  }
  return digest_of(record.state, stamp, keys + last_key) == basis.digest ? offset : std::nullopt;
}

void work_run::note_retry(const actor_address& actor, const item_result& given) {
  note_worker_retry(w_, actor, given.failure);
  if (given.failure.code == error_code::ok) return;
  auto first = first_in_inbox(w_.batch, backlog_of(w_, actor));
  written_bytes_ += size_of(first);
  if (is_obsolete(w_.batch, first)) return;
  if (is_place_of_timer(first)) first = find_timer(w_.batch, actor, first.timer_name).value();
  w_.reports->push_back(
      {.actor = actor,
       .name = first.kind == work_kind::response ? "response" : first.name,
       .how = handler_report::result::failed,
       .exception = given.failure.message});
}

void work_run::finish_turn(const finished_turn& done) {
  const auto& actor = done.basis.actor;
  if (actor.type.size() + actor.key.size() > 2 * key_bytes_max) return;
  const auto offset = place_of_turn(done.basis);
  const auto count = offset ? std::min<std::size_t>(done.results.size(), done.basis.items) : 0;
  // A turn from before a reset_time_command may have the very time that it has corrected.
  if (offset && done.basis.cursor.epoch >= w_.record.reset_epoch) {
    w_.record.status.now_ms = std::max(w_.now_ms(), done.basis.time_ms);
  }
  // After going back, no retry can read a row of a later version, so adopt_first() holds the item.
  const auto must_be_held = [&](const item_result& retry) {
    return retry.failure.code != error_code::ok && scope_.earlier != nullptr &&
           w_.supports(codec::feature::kept_work) &&
           may_have_unreadable_rows(w_.batch, *scope_.earlier, active_, actor.type,
                                    load_actor(w_.batch, w_.record, actor));
  };
  ended_turn end{actor, done.lease};
  for (std::size_t i = 0; i < count && written_bytes_ < w_.limits.entry_written_bytes_max; ++i) {
    const auto& given = done.results[i];
    if (given.how == result_kind::retry && !must_be_held(given)) {
      end.retry_ms = given.retry_ms;
      if (*offset == 0 && w_.supports(codec::feature::kept_work)) note_retry(actor, given);
      break;
    }
    // An item overtakes held ones only if it then leaves, so equal numbers mean equal items.
    const auto& own = backlog_of(w_, actor);
    if (*offset > 0) written_bytes_ += move_in_inbox(w_, own, *offset, 0);
    const bool continues = adopt_first(done.basis, given);
    if (*offset > 0 && own.first == done.basis.first) move_in_inbox(w_, own, 0, *offset);
    if (!continues) break;
  }
  skip_to_work(std::move(end));
}

bool work_run::adopt_first(const turn_basis& basis, const item_result& given) {
  const auto first = first_in_inbox(w_.batch, backlog_of(w_, basis.actor));
  if (is_obsolete(w_.batch, first)) return false;
  // An earlier result of this turn has deleted the run, so the engine starts the next.
  if (backlog_of(w_, basis.actor).first != basis.first && is_for_engine(scope_, first)) {
    return false;
  }
  const bool has_value = first.kind == work_kind::call || first.kind == work_kind::request;
  const auto fault =
      given.how != result_kind::returned
          ? error{}
          : check_result(scope_.running(), basis.actor.type, has_value ? first.name : "", given,
                         w_.supports(codec::feature::sent_key_reuse));
  const bool is_valid = fault.code == error_code::ok;
  // A newer worker runs it again.
  if (!is_valid && basis.version < scope_.running().version) return false;
  const item_result failed{.how = result_kind::failed,
                           .failure = is_valid ? error{} : invalid_result(fault),
                           .span = given.span};
  const auto* adopted = is_valid ? &given : &failed;
  std::optional<item_result> merged;
  if (w_.supports(codec::feature::lossless_going_back) && scope_.earlier != nullptr && is_valid) {
    const auto record = load_actor(w_.batch, w_.record, basis.actor);
    if (given.how == result_kind::returned) {
      merged = merge_result(w_.batch, *scope_.earlier, active_, record, first, given);
    } else if (given.how == result_kind::rejected) {
      if (!may_be_valid_later(first, given.failure)) merged = given;
    } else if (!may_have_unreadable_rows(w_.batch, *scope_.earlier, active_, basis.actor.type,
                                         record)) {
      merged = given;
    }
    if (!merged) {
      written_bytes_ += size_of(first);
      hold_first_item(w_, first);
      return false;
    }
    adopted = &*merged;
  }
  worker_ = {adopted, basis.version, is_valid};
  const auto reason = try_first_in_inbox(first);
  const bool is_in_step = std::exchange(worker_, {}).is_in_step;
  if (reason != pause_reason::none) {
    pause_before(first, reason);
    return false;
  }
  remove_from_inbox(w_, first);
  return is_in_step;
}

void work_run::skip_to_work(ended_turn end) {
  const auto& own = backlog_of(w_, end.actor);
  for (std::uint64_t items = 0; own.inbox.count > 0; ++items) {
    const auto first = first_in_inbox(w_.batch, own);
    const bool is_purged = own.first < own.purged_to;
    const bool is_due = !is_purged && !is_obsolete(w_.batch, first);
    if (is_due && (own.runs_nothing() || !is_for_engine(scope_, first))) {
      end.has_more = may_have_turn(own);
      break;
    }
    if (items == w_.limits.turn_items_max || (items > 0 && !has_budget())) {
      add_turn(w_, end.actor);
      break;
    }
    if (is_purged) discard(first, own.first < own.deleted_to);
    if (const auto reason = is_due ? try_first_in_inbox(first) : pause_reason::none;
        reason != pause_reason::none) {
      pause_before(first, reason);
      break;
    }
    ++rows_;
    remove_from_inbox(w_, first);
    end.retry_ms.reset();
  }
  end.next = own.first;
  if (end.has_more) w_.summary.turns.woken.push_back(end.actor);
  w_.summary.turns.ended.push_back(std::move(end));
}

}  // namespace troupe::durable
