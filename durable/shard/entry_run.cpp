#include "durable/shard/entry_run.hpp"

#include <algorithm>
#include <array>
#include <iterator>

#include "codec/checksum.hpp"
#include "durable/shard/call_record.hpp"
#include "durable/shard/channels.hpp"
#include "durable/shard/event_log.hpp"
#include "durable/shard/timer_table.hpp"

namespace troupe::durable {
namespace {

std::string id_of_entry(std::string_view group, const command& entry, const leader_stamp& stamp) {
  std::string id;
  id.reserve(4 * sizeof(std::uint64_t) + group.size());
  for (const auto part : {stamp.origin, entry.term.value(), entry.index.value(), stamp.time_ms}) {
    append_number(id, part);
  }
  id.append(group);
  return id;
}

error full_queue(const std::string& what, std::uint64_t limit, bool is_call) {
  return {is_call ? error_code::overloaded : error_code::too_large,
          "the app has more than " + std::to_string(limit) + " bytes of " + what,
          {}};
}

}  // namespace

entry_run::entry_run(const app_definition& app, std::string_view group, const schema& active,
                     shard_write& w, const command& entry, const leader_stamp& stamp,
                     bool is_skipped)
    : active_(active),
      w_(w),
      entry_(entry),
      stamp_(stamp),
      is_skipped_(is_skipped),
      entry_id_(id_of_entry(group, entry, stamp)),
      scope_{app, w.batch, w.record, w.limits, entry_id_},
      messages_(w),
      is_new_epoch_(starts_epoch(w.record, entry) || stamp.origin != w.record.status.origin) {
  auto& status = w.record.status;
  ++status.position;
  status.now_ms = std::max(status.now_ms, stamp.time_ms);
  status.origin = stamp.origin;
  status.version = entry.version;
  w.record.last_index = entry.index.value();
  w.record.last_term = entry.term.value();
}

void entry_run::begin_writing() {
  has_written_ = true;
  if (is_new_epoch_) begin_epoch(w_, codec::checksum64(entry_id_));
}

void entry_run::finish_writing() {
  messages_.store();
  w_.record.status.next_tick_ms = next_tick_ms(w_.record);
  w_.batch.put(row_key(row_kind::shard), encode_fields(w_.record));
}

reply entry_run::finish_with_status() {
  finish_writing();
  return reply::ok(encode_reply(w_.record.status));
}

bool entry_run::has_budget() const {
  return handlers_ < w_.limits.entry_handlers_max &&
         message_bytes_ < w_.limits.entry_message_bytes_max &&
         written_bytes_ < w_.limits.entry_written_bytes_max;
}

error entry_run::check_messages(const actor_address& receiver, bool is_call) const {
  const auto limit = is_call ? w_.limits.message_bytes_soft : w_.limits.message_bytes_hard;
  if (messages_.queued_bytes(receiver) <= limit) return {};
  const auto shards = w_.record.status.place.count;
  const auto to = std::to_string(shard_of(receiver.type, receiver.key, shards));
  return full_queue(shards == 1 ? "queued messages" : "queued messages for shard " + to, limit,
                    is_call);
}

error entry_run::check_effects(bool is_call) const {
  const auto limit = is_call ? w_.limits.effect_bytes_soft : w_.limits.effect_bytes_hard;
  if (w_.record.status.effects.bytes <= limit) return {};
  return full_queue("pending effects", limit, is_call);
}

error entry_run::check_queues(const handler_run& run, bool is_call) const {
  for (const auto& message : run.messages()) {
    auto full = check_messages(message.actor, is_call);
    if (full.code != error_code::ok) return full;
  }
  return run.effect_bytes() == 0 ? error{} : check_effects(is_call);
}

/// Never 0 for traced work, because W3C Trace Context forbids that span ID.
std::uint64_t entry_run::span_of_next_handler(const std::string& link) const {
  if (link.empty()) return 0;
  std::string input = "s";
  append_number(input, handlers_);
  return codec::checksum64(entry_id_, input) | 1U;
}

run_result entry_run::invoke(handler_run& run, const actor_definition& type,
                             const handler_definition& handler, handler_input input) const {
  if (!is_skipped_) return run.invoke(type, handler, std::move(input));
  return {handler_report::result::failed,
          {error_code::refused,
           "an operator skipped entry " + to_string(entry_.index) +
               ", because one of its handlers crashed the process",
           {}}};
}

void entry_run::conclude(handler_run& run, const run_result& result, handler_report report) {
  report.how = result.how;
  if (result.how == handler_report::result::returned) {
    report.has_changed = run.commit(w_, messages_);
    written_bytes_ += run.written_bytes() + result.response.size();
  } else if (result.how == handler_report::result::failed) {
    report.exception = result.failure.message;
  }
  w_.summary.handlers.push_back(std::move(report));
}

reply entry_run::operator()(const call_command& call) {
  auto problem = check_own_address(scope_, active_, call.actor);
  if (problem.code == error_code::ok && !call.idempotency_key.empty()) {
    problem = check_key("idempotency key", call.idempotency_key);
  }
  if (problem.code != error_code::ok) return failed_reply(std::move(problem));
  // Before the message is checked: a newer schema may reject what has already run.
  call_record record(w_, call);
  if (auto repeated = record.find_reply()) return *std::move(repeated);
  auto target = check_request(scope_.app, active_, call.actor, call.name, call.message, false);
  if (!target) return failed_reply(std::move(target).error());

  begin_writing();
  const auto span = span_of_next_handler(call.trace);
  handler_run run(scope_, call.actor, call.caller, handlers_++);
  run.set_trace(next_trace_link(call.trace, span));
  auto result = invoke(run, *target->type, *target->handler, {.message = call.message});
  if (result.how == handler_report::result::returned) {
    problem = check_queues(run, true);
    if (problem.code != error_code::ok) return failed_reply(std::move(problem));
  }
  conclude(run, result,
           {.actor = call.actor, .name = call.name, .trace = call.trace, .span = span});
  auto response = encode_reply(call_reply{.failure = std::move(result.failure),
                                          .value = std::move(result.response),
                                          .cursor = w_.record.cursor,
                                          .revision = run.revision(),
                                          .position = w_.record.status.position});
  record.store(response, active_.idempotency_key_ttl_ms);
  deliver_own_messages();
  finish_writing();
  return reply::ok(std::move(response));
}

run_result entry_run::run_item(const work_item& item, const actor_definition* type,
                               const handler_definition* handler, std::uint64_t span) {
  const auto failed = [](error why) {
    return run_result{handler_report::result::failed, std::move(why)};
  };
  const auto ordinal = handlers_++;
  message_bytes_ += size_of(item);
  if (handler == nullptr) {
    return failed({error_code::refused, item.actor.type + " has no handler " + item.name, {}});
  }
  const std::string no_caller;
  handler_run run(scope_, item.actor, no_caller, ordinal);
  run.set_trace(next_trace_link(item.trace, span));
  auto result = invoke(run, *type, *handler,
                       {.message = item.payload, .request_id = item.id, .failure = item.failure});
  if (result.how == handler_report::result::returned) {
    // A response counts only if it would grow the outbox, so that requests can always drain it.
    const bool is_growing =
        item.kind == work_kind::request && result.response.size() > size_of(item);
    auto full = check_queues(run, false);
    if (full.code == error_code::ok && is_growing) full = check_messages(item.sender, false);
    if (full.code != error_code::ok) result = failed(std::move(full));
  }
  conclude(run, result,
           {.actor = item.actor,
            .name = item.name,
            .kind = item.kind,
            .delay_ms = w_.now_ms() - std::min(w_.now_ms(), item.time_ms),
            .trace = item.trace,
            .span = span});
  return result;
}

void entry_run::handle(work_item item) {
  const auto* type = scope_.app.find_actor(item.actor.type);
  const auto* handler = type == nullptr ? nullptr : type->find_handler(item.name);
  const auto span = span_of_next_handler(item.trace);
  auto result = run_item(item, type, handler, span);
  const bool is_answered = item.kind == work_kind::request && handler != nullptr;
  if (is_answered) {
    messages_.push({.kind = work_kind::response,
                    .id = item.id,
                    .time_ms = w_.now_ms(),
                    .actor = item.sender,
                    .sender = item.actor,
                    .name = handler->response_name,
                    .payload = std::move(result.response),
                    .failure = result.failure,
                    .trace = next_trace_link(item.trace, span)});
  }
  if (result.how == handler_report::result::returned) return;
  if (is_answered && result.how == handler_report::result::rejected) return;
  add_dead_letter(w_, std::move(item), std::move(result.failure), !is_answered);
}

void entry_run::deliver_messages() {
  while (!messages_.empty() && has_budget()) {
    // The error responses of a skipped entry must reach their actors, in a later one.
    if (is_skipped_ && messages_.stored() == 0) return;
    handle(messages_.pop());
  }
}

/// Older messages are left to a deliver entry, so that a call never waits for those of others.
void entry_run::deliver_own_messages() {
  if (messages_.stored() == 0) deliver_messages();
}

reply entry_run::operator()(const deliver_command& /*deliver*/) {
  begin_writing();
  deliver_messages();
  return finish_with_status();
}

void entry_run::fire_timers() {
  if (w_.record.next_timer_ms > w_.now_ms()) return;
  for (const auto& due : due_timers(w_, w_.limits.entry_handlers_max)) {
    if (!has_budget()) break;
    // An earlier handler of this entry may have cancelled or replaced it.
    auto timer = find_timer(w_.batch, due.actor, due.name);
    if (!timer || timer->id != due.id) continue;
    remove_timer(w_, *timer);
    const auto owner_key = actor_key(due.actor.type, due.actor.key);
    auto owner = get_row<actor_record>(w_.batch, owner_key);
    --owner.timers;
    w_.batch.put(owner_key, encode_fields(owner));
    written_bytes_ += owner.state.size();
    handle(*std::move(timer));
  }
  update_next_timer(w_);
}

reply entry_run::operator()(const tick_command& /*tick*/) {
  begin_writing();
  fire_timers();
  deliver_own_messages();
  const auto rows_max = w_.limits.tick_rows_max;
  delete_garbage(w_, rows_max - expire_call_records(w_, rows_max));
  return finish_with_status();
}

reply entry_run::operator()(const effect_done_command& done) {
  if (done.value.size() > value_bytes_max) {
    return failed_reply(error_code::too_large,
                        "value: has more than " + std::to_string(value_bytes_max) + " bytes");
  }
  begin_writing();
  auto effect = find_work(w_.batch, row_kind::effect, done.id);
  if (!effect || effect->effect_key != done.key) return finish_with_status();
  remove_effect(w_, *effect);
  const auto failure = done.failure.code == error_code::ok ? error{} : as_final(done.failure);

  // By the active schema, because a newer program may have a handler that the others do not.
  const auto* definition = scope_.app.find_effect(effect->name);
  const auto owner = active_.actors.find(effect->actor.type);
  const bool is_answered = definition != nullptr && owner != active_.actors.end() &&
                           owner->second.handlers.contains(definition->response_name);
  if (is_answered) {
    handle({.kind = work_kind::response,
            .id = effect->id,
            .time_ms = w_.now_ms(),
            .actor = effect->actor,
            .name = definition->response_name,
            .payload = done.value,
            .failure = failure,
            .trace = effect->trace});
  }
  if (failure.code != error_code::ok) {
    add_dead_letter(w_, *std::move(effect), failure, !is_answered);
  }
  deliver_own_messages();
  return finish_with_status();
}

reply entry_run::operator()(const resolve_command& resolve) {
  const auto name = "dead letter " + std::to_string(resolve.id);
  auto letter = find_work(w_.batch, row_kind::dead_letter, resolve.id);
  if (!letter) return failed_reply(error_code::invalid_argument, name + " does not exist");
  if (resolve.retry && !letter->can_retry) {
    return failed_reply(error_code::invalid_argument,
                        name + " can only be dropped: its sender has already received the error");
  }
  begin_writing();
  remove_dead_letter(w_, *letter);
  if (!resolve.retry) return finish_with_status();

  const bool is_effect = letter->kind == work_kind::effect;
  auto full = is_effect ? check_effects(true) : check_messages(letter->actor, true);
  if (full.code != error_code::ok) return failed_reply(std::move(full));
  letter->time_ms = w_.now_ms();
  letter->dead_letter_id = 0;
  letter->failed_ms = 0;
  letter->reason = {};
  letter->can_retry = false;
  if (is_effect) {
    letter->id = w_.take_id();  // a driver looks only at IDs that it has not seen; the key stays
    add_effect(w_, *letter);
  } else {
    messages_.push(*std::move(letter));
  }
  return finish_with_status();
}

reply entry_run::operator()(const declare_command& declare) {
  begin_writing();
  if (w_.record.status.schema_version == 0) {
    w_.record.status.place = declare.place;
    w_.record.status.next_id = declare.place.count + declare.place.index;
  }
  if (w_.record.status.schema_version < entry_.version) {
    w_.batch.put(row_key(row_kind::schema), declare.schema);
    w_.record.schema_hash = hash_of_schema(declare.schema);
    w_.record.status.schema_version = entry_.version;
  }
  return finish_with_status();
}

reply entry_run::operator()(const reset_time_command& /*reset*/) {
  begin_writing();
  w_.record.status.now_ms = stamp_.time_ms;
  return finish_with_status();
}

reply entry_run::operator()(const start_command& /*start*/) {
  begin_writing();
  w_.summary.is_reloaded = true;
  return finish_with_status();
}

reply entry_run::operator()(const receive_command& batch) {
  auto problem = check_batch(w_, batch, stamp_.time_ms);
  if (problem.code != error_code::ok) return failed_reply(std::move(problem));
  const auto from = batch.from.index;
  const auto received = load_channel(w_.batch, from).received;
  const auto first =
      std::ranges::upper_bound(batch.messages, received, {}, &channel_message::sequence);
  if (first == batch.messages.end()) return reply::ok(encode_reply(receive_reply{received}));

  begin_writing();
  delete_received(w_, std::array{channel_position{from, batch.received}});
  auto next = first;
  for (; next != batch.messages.end() && has_budget(); ++next) {
    if (next->item) handle(*next->item);
  }
  mark_received(w_, from, {first, next});
  deliver_own_messages();
  finish_writing();
  return reply::ok(encode_reply(receive_reply{std::prev(next)->sequence}));
}

reply entry_run::operator()(const acknowledge_command& acknowledge) {
  begin_writing();
  const bool is_complete = delete_received(w_, acknowledge.received);
  finish_writing();
  return reply::ok(encode_reply(acknowledge_reply{!is_complete}));
}

reply entry_run::operator()(const hold_command& /*hold*/) {
  begin_writing();
  if (w_.record.status.place.count > 1) w_.record.status.held_until_ms = stamp_.time_ms + hold_ms;
  return finish_with_status();
}

reply entry_run::operator()(const release_command& /*release*/) {
  begin_writing();
  w_.record.status.held_until_ms = 0;
  return finish_with_status();
}

reply entry_run::operator()(const resync_command& resync) {
  const auto& place = w_.record.status.place;
  if (resync.to >= place.count || resync.to == place.index) {
    return failed_reply(error_code::invalid_argument, "to: is not another shard of the app");
  }
  begin_writing();
  resync_channel(w_, resync.to);
  return finish_with_status();
}

}  // namespace troupe::durable
