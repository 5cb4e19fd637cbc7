#include "durable/shard/entry_run.hpp"

#include <algorithm>
#include <array>
#include <iterator>

#include "actors/channels/closing_notice.hpp"
#include "codec/applied_level.hpp"
#include "codec/big_endian.hpp"
#include "codec/checksum.hpp"
#include "codec/feature.hpp"
#include "durable/shard/handlers/call_record.hpp"
#include "durable/shard/handlers/live_runs.hpp"
#include "durable/shard/queues/backlogs.hpp"
#include "durable/shard/queues/channels.hpp"
#include "durable/shard/queues/event_log.hpp"
#include "durable/shard/queues/shard_mail.hpp"
#include "durable/shard/queues/timer_table.hpp"
#include "durable/shard/storage/garbage.hpp"
#include "durable/shard/storage/restore_mark.hpp"
#include "durable/shard/types/removed_types.hpp"
#include "durable/shard/types/type_options.hpp"
#include "durable/shard/types/worker_versions.hpp"
#include "durable/workflow/live_schema.hpp"
#include "groups/index_margin.hpp"

namespace troupe::durable {
namespace {

/// Whatever a handler gets at random is a hash of this ID, a letter and the handler's ordinal. The
/// letter is `r` for random(), `k` and `l` for the halves of an effect's key, `s` for a span, and
/// `t` for the stamp of tables. Replicas must agree on them: do not change.
std::string id_of_entry(std::string_view group, const command& entry, const leader_stamp& stamp) {
  std::string id(4 * sizeof(std::uint64_t) + group.size(), '\0');
  auto* at = id.data();
  for (const auto part : {stamp.origin, entry.term.value(), entry.index.value(), stamp.time_ms}) {
    codec::store_big_endian(part, at);
    at += sizeof part;
  }
  std::ranges::copy(group, at);
  return id;
}

/// Its IDs and positions start far from those of any earlier tenant of the name, so that no
/// response or retry for that one fits. They stay small enough for a number in JSON.
void begin_incarnation(shard_record& tenant, std::string_view entry_id) {
  tenant.incarnation = tenant.status.position + (codec::checksum64(entry_id, "n") >> 16U);
  tenant.status.next_id = tenant.status.position = tenant.forgotten_position = tenant.incarnation;
}

}  // namespace

entry_run::entry_run(const app_definition& app, std::string_view group, const schema& active,
                     shard_write& w, const command& entry, const leader_stamp& stamp,
                     bool is_skipped)
    : active_(active),
      w_(w),
      stamp_(stamp),
      entry_id_(id_of_entry(group, entry, stamp)),
      scope_{app,       active,       w.batch,   w.record,  w.limits, w.mode,
             entry_id_, w.unrecorded, w.decoded, w.earlier, nullptr,  w.tenant},
      work_(scope_, active, w, is_skipped),
      is_new_epoch_(starts_epoch(w.record, entry) || stamp.origin != w.record.status.origin) {
  auto& status = w.record.status;
  if (!status.is_stopped(stamp.origin)) status.origin = stamp.origin;
  ++status.position;
  status.now_ms = std::max(status.now_ms, stamp.time_ms);
  w.entry_id = entry_id_;
  // The processor of a worker app has only one version.
  status.version = app.has_workers ? active.version : entry.version;
  status.level = std::max(status.level, codec::applied_level());
  // A restore or rescue of this tenant alone may have discarded requests whose responses still
  // come. They must not pass for those of later requests.
  if (!w.tenant.empty() && entry.index.value() >= w.record.last_index + groups::index_margin) {
    status.next_id += (std::uint64_t{1} << 32U) + (codec::checksum64(entry_id_, "n") >> 28U);
  }
  w.record.last_index = entry.index.value();
  w.record.last_term = entry.term.value();
}

void entry_run::begin_writing() {
  has_written_ = true;
  if (is_new_epoch_) begin_epoch(w_, codec::checksum64(entry_id_));
  adopt(active_);  // a schema from level 2
  for (const auto& actor : set_aside_) set_pause(w_, actor, pause_reason::by_operator);
}

void entry_run::adopt(const schema& stored) {
  const auto& status = w_.record.status;
  if (!w_.supports(codec::feature::type_options) ||
      status.options_version == status.schema_version) {
    return;
  }
  for (auto& message : adopt_options(w_, stored)) work_.send(std::move(message));
}

void entry_run::finish_writing() {
  work_.store();
  w_.record.status.next_tick_ms = next_tick_ms(w_.record);
  w_.batch.put(row_key(row_kind::shard), encode_fields(w_.record));
}

reply entry_run::finish_with_status() {
  finish_writing();
  return reply::ok(encode_reply(w_.record.status));
}

reply entry_run::operator()(const call_command& call) {
  auto problem = check_own_address(scope_, active_, call.actor);
  if (problem.code == error_code::ok && !call.idempotency_key.empty()) {
    problem = check_key("idempotency key", call.idempotency_key);
  }
  if (problem.code != error_code::ok) return failed_reply(std::move(problem));
  if (call.incarnation != 0 && call.incarnation != w_.record.incarnation) {
    if (w_.tenant.empty()) {
      return failed_reply(error_code::invalid_argument, "incarnation: the app has no tenants");
    }
    // This entry writes nothing, so the position is still that of the one before.
    return reply::ok(encode_reply(call_reply{.is_stale = true,
                                             .position = w_.record.status.position - 1,
                                             .incarnation = w_.record.incarnation}));
  }
  // Before the message is checked: a newer schema may reject what has already run.
  call_record record(w_, call, w_.mode.has_workers ? &active_ : nullptr);
  if (auto repeated = record.find_reply()) return *std::move(repeated);
  auto target = check_call(scope_, call);
  if (!target) return failed_reply(std::move(target).error());

  begin_writing();
  if (std::ranges::count(set_aside_, call.actor) > 0) {
    // Not a failed reply, which would undo the pause. Not recorded either, so a retry can run it.
    finish_writing();
    const run_result crashed{handler_report::result::failed,
                             {error_code::refused, "an operator set the actor aside", {}}};
    return reply::ok(encode_reply(call_reply{.failure = failure_for_client(crashed, w_.mode)}));
  }
  const bool is_queued =
      w_.mode.has_workers && work_.must_wait({.actor = call.actor, .name = call.name});
  const auto called =
      is_queued ? work_.queue_call(call, record.row()) : work_.run_call(call, *target);
  if (!called) return failed_reply(called.error());
  auto response = encode_reply(*called);
  is_queued ? record.store_pending(response)
            : record.store(response, active_.idempotency_key_ttl_ms);
  work_.deliver_own_messages();
  finish_writing();
  return reply::ok(std::move(response));
}

reply entry_run::operator()(const deliver_command& /*deliver*/) {
  begin_writing();
  work_.deliver_waiting_work();
  work_.deliver_own_messages();
  return finish_with_status();
}

reply entry_run::operator()(const tick_command& /*tick*/) {
  begin_writing();
  work_.fire_timers();
  work_.deliver_own_messages();
  fill_options(w_, active_);
  work_.expire_actors();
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
  const bool is_pending = effect && effect->effect_key == done.key;
  if (done.is_claim) {
    if (!is_pending || effect->is_claimed() || !w_.supports(codec::feature::at_most_once)) {
      return failed_reply(error_code::refused, "the effect cannot be claimed");
    }
    claim_effect(w_, *std::move(effect));
    return finish_with_status();
  }
  if (done.spends_permit) {
    if (!is_pending || effect->reply_row.empty()) {
      return failed_reply(error_code::refused, "the effect has ended, or has no rate");
    }
    const bool is_spent = work_.spend_permit(*std::move(effect));
    work_.deliver_own_messages();
    return finish_with({.count = is_spent ? 1U : 0U});
  }
  if (!is_pending) return finish_with_status();
  if (!has_inbox_space(w_)) return failed_reply(error_code::overloaded, "the inboxes are full");
  remove_effect(w_, *effect);
  work_.end_effect(
      {.effect = *std::move(effect),
       .failure = done.failure.code == error_code::ok ? error{} : as_final(done.failure),
       .value = done.value,
       .is_rejection = done.is_rejection});
  work_.deliver_own_messages();
  return finish_with_status();
}

reply entry_run::operator()(const declare_command& declare) {
  begin_writing();
  if (w_.record.status.schema_version == 0) {
    w_.record.status.place = declare.place;
    w_.record.status.next_id = declare.place.count + declare.place.index;
    if (!w_.tenant.empty()) begin_incarnation(w_.record, entry_id_);
  }
  if (activate_version(w_, declare)) {
    // The new version may have repaired the handler before which an actor is paused.
    if (w_.supports(codec::feature::inboxes)) {
      w_.record.status.backlogs.retry_position = w_.record.status.position;
    }
    const auto& declared =
        declared_.emplace(decode_schema(w_.batch.get(row_key(row_kind::schema)).value()).value());
    w_.active = &declared;
    w_.mode = shard_mode::of(w_.record.status.level, w_.mode.has_workers, has_live_runs(declared));
    adopt(declared);
    drain_removed_types(w_, active_, declared);
    if (w_.mode.has_live_runs) offer_inboxes_to_engine(w_, declared);
  }
  if (w_.mode.has_workers) w_.record.status.version = w_.record.status.schema_version;
  return finish_with_status();
}

reply entry_run::operator()(const turn_done_command& done) {
  if (!w_.mode.has_workers) return reply::refused("the app has no workers");
  auto sent = decode_turns<finished_turns>(done.turns);
  if (!sent) return failed_reply(std::move(sent).error());
  // An earlier release cannot decode it, so no replica may apply it.
  const auto has_time = [](const finished_turn& one) { return one.basis.time_ms != 0; };
  if (!w_.supports(codec::feature::turn_times) && std::ranges::any_of(sent->turns, has_time)) {
    return failed_reply(error_code::invalid_argument, "turn: has too many elements");
  }
  begin_writing();
  for (const auto& one : sent->turns) {
    const bool is_of_run = w_.mode.has_live_runs && one.basis.is_of_run();
    is_of_run ? work_.finish_run_turn(one) : work_.finish_turn(one);
  }
  if (w_.mode.has_live_runs) work_.deliver_own_messages();
  work_.decline_offers();
  finish_writing();
  return reply::ok();
}

reply entry_run::operator()(const row_type_command& described) {
  begin_writing();
  record_row_type(w_, described);
  w_.unrecorded->remove(described);
  return finish_with_status();
}

reply entry_run::operator()(const reset_time_command& /*reset*/) {
  begin_writing();
  w_.record.status.now_ms = stamp_.time_ms;
  if (w_.supports(codec::feature::turn_times)) {
    if (!is_new_epoch_) begin_epoch(w_, codec::checksum64(entry_id_));
    w_.record.reset_epoch = w_.record.cursor.epoch;
  }
  // Their next attempts, and health's report of them, would wait for the wrong time.
  for (const auto& actor : longest_paused(w_.batch, w_.record.status, pause_reason::exception,
                                          w_.limits.tick_rows_max)) {
    end_pause(w_, actor);
  }
  return finish_with_status();
}

reply entry_run::operator()(const start_command& /*start*/) {
  w_.record.status.origin = stamp_.origin;
  begin_writing();
  w_.summary.is_reloaded = true;
  return finish_with_status();
}

std::size_t entry_run::handle(std::span<const channel_message> messages) {
  std::size_t count = 0;
  for (; count < messages.size() && work_.has_budget(); ++count) {
    const auto& item = messages[count].item;
    if (!item) continue;
    item->kind >= work_kind::charge ? apply_remote_charge(w_, *item) : work_.dispatch(*item);
  }
  return count;
}

reply entry_run::receive(actors::sibling from, const actors::sibling_run& run) {
  const auto& place = w_.record.status.place;
  std::uint32_t version = 0;
  std::vector<channel_message> messages;
  messages.reserve(run.messages.size());
  for (const auto& [sequence, bytes] : run.messages) {
    auto mail = decode_shard_mail(bytes);
    version = std::max(version, mail.version);
    messages.push_back(arrived_message(w_.mode, sequence, std::move(mail)));
  }
  // Another count is that of a shard from before or after a resharding.
  const bool is_for_this_shard = from.count == place.count && from.index != place.index;
  const bool must_wait = is_for_this_shard && run.has_longer_queue &&
                         is_backlogged(w_, bytes_queued_for(w_, from.index));
  auto problem =
      check_arrival(w_, {version, messages, is_for_this_shard, must_wait}, stamp_.time_ms);
  if (problem.code != error_code::ok) return failed_reply(std::move(problem));
  begin_writing();
  if (run.has_gap) note_gap(w_, from.index);
  const auto taken = handle(messages);
  work_.deliver_own_messages();
  finish_writing();
  return reply::ok(std::to_string(taken));
}

reply entry_run::settle(std::span<const actors::sibling_receipt> receipts) {
  begin_writing();
  settle_mail(w_, receipts);
  finish_writing();
  return reply::ok();
}

reply entry_run::operator()(const receive_command& batch) {
  auto problem = check_batch(w_, batch, stamp_.time_ms);
  if (problem.code != error_code::ok) return failed_reply(std::move(problem));
  const auto from = batch.from.index;
  if (is_from_discarded_history(w_.record.status, batch)) {
    // Usually a deposed leader sent it. If the sender itself is behind, it needs a batch from here.
    begin_writing();
    resync_channel(w_, from);
    finish_writing();
    return reply::ok(encode_reply(receive_reply{}));
  }
  const auto received = load_channel(w_.batch, from).received;
  const auto first =
      std::ranges::upper_bound(batch.messages, received, {}, &channel_message::sequence);
  if (first == batch.messages.end()) return reply::ok(encode_reply(receive_reply{received}));

  begin_writing();
  adopt_restore(w_, batch);
  delete_received(w_, std::array{channel_position{from, batch.received}});
  const auto next = first + static_cast<std::ptrdiff_t>(handle({first, batch.messages.end()}));
  mark_received(w_, from, {first, next});
  work_.deliver_own_messages();
  finish_writing();
  return reply::ok(encode_reply(receive_reply{std::prev(next)->sequence}));
}

reply entry_run::receive(const command& entry, mailed_item mail) {
  if (mail.is_sent_back()) {
    // If it is returned as well, its sender has gone too.
    if (entry.is_returned || is_stray(w_.record, mail)) return reply::ok();
    begin_writing();
    work_.take_back(std::move(mail.item), {error_code::unknown_group,
                                           "the group " + std::string(entry.sender) +
                                               " was removed before it handled this",
                                           {}});
  } else if (entry.is_returned) {
    begin_writing();
    work_.take_back(std::move(mail.item),
                    {entry.return_code, std::string(entry.return_message), {}});
  } else {
    auto problem = check_mail(w_, mail);
    if (problem.code != error_code::ok) return failed_reply(std::move(problem));
    if (is_stray(w_.record, mail)) return reply::ok();
    begin_writing();
    work_.dispatch(mail.item);
  }
  work_.deliver_own_messages();
  finish_writing();
  return reply::ok();
}

reply entry_run::close() {
  begin_writing();
  const auto is_finished = send_last_mail(w_);
  if (!is_finished) return failed_reply(is_finished.error());
  finish_writing();
  return reply::ok(std::string(*is_finished ? std::string_view() : actors::closing_unfinished));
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
  resync_mail(w_, resync.to);
  resync_channel(w_, resync.to);
  return finish_with_status();
}

}  // namespace troupe::durable
