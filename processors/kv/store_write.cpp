#include "processors/kv/store_write.hpp"

#include <algorithm>
#include <utility>

#include "codec/applied_level.hpp"
#include "codec/checksum.hpp"
#include "codec/feature.hpp"
#include "durable/app_definition.hpp"
#include "durable/host/hosted_store.hpp"
#include "durable/shard/handlers/call_record.hpp"
#include "durable/shard/queues/event_log.hpp"
#include "durable/shard/queues/timer_table.hpp"
#include "persistence/big_endian.hpp"
#include "processors/kv/records.hpp"

namespace troupe::processors::kv {
namespace {

constexpr std::uint64_t idempotency_key_ttl_ms = 86'400'000;
/// An entry is applied on an I/O thread.
constexpr std::uint64_t entry_read_bytes_max = 64U << 20U;

durable::actor_address timer_owner(std::string_view key) {
  return {{}, std::string(key)};
}

bool is_met(const check& wanted, const entry& found) {
  switch (wanted.kind) {
    case check_kind::absent:
      return !found.exists();
    case check_kind::exists:
      return found.exists();
    case check_kind::version:
      return found.exists() && found.version == wanted.version;
    case check_kind::value:
      return found.exists() && found.value == wanted.value;
  }
  return false;
}

raft::unexpected<error> exceeds(std::string_view what, std::uint64_t limit) {
  return raft::unexpected(error{error_code::too_large,
                                "transaction: " + std::string(what) + " more than " +
                                    std::to_string(limit) + " bytes of values",
                                {}});
}

}  // namespace

store_record load_store(const state_view& view) {
  store_record stored{durable::load_shard(view)};
  stored.shard.status.schema_version = stored.shard.status.version;
  if (is_recording(stored.shard.cursor)) stored.open_page = read_head(view, stored.shard);
  return stored;
}

store_write::store_write(const troupe::command& entry, state_batch& batch,
                         const durable::shard_limits& limits)
    : entry_(entry), w_{batch, limits, {}}, event_{entry.index} {}

void store_write::load() {
  auto stored = load_store(w_.batch);
  w_.record = std::move(stored.shard);
  open_page_ = stored.open_page;
  has_shard_row_ = true;
  ++w_.record.status.position;
  w_.mode = durable::shard_mode::of(w_.record.status.level, false, false);
}

reply store_write::run(const durable::stamped_command& sent) {
  load();
  // Not the highest stamp, as in an app: nothing here needs a time that never goes back, so a clock
  // that was wrong and is corrected needs no reset.
  w_.record.status.now_ms = sent.stamp.time_ms;
  w_.record.status.origin = sent.stamp.origin;
  if (const auto* called = std::get_if<durable::call_command>(&sent.command)) return call(*called);
  if (std::holds_alternative<durable::tick_command>(sent.command)) return tick();
  return durable::failed_reply(error_code::invalid_argument,
                               "operation: the key-value store does not have it");
}

reply store_write::call(const durable::call_command& sent) {
  const bool starts_recording = sent.name == durable::record_events_call;
  const bool forgets = sent.name == forget_events_call &&
                       codec::supports(codec::applied_level(), codec::feature::erasure) &&
                       sent.message.size() == sizeof(std::uint64_t);
  if (sent.actor != store_address ||
      (!starts_recording && !forgets && sent.name != transaction_call)) {
    return durable::failed_reply(error_code::invalid_argument,
                                 "'kv' is the key-value store, not an app");
  }
  if (!sent.idempotency_key.empty()) {
    auto problem = durable::check_key("idempotency key", sent.idempotency_key);
    if (problem.code != error_code::ok) return durable::failed_reply(std::move(problem));
    // Only the rows of these keys depend on the level.
    w_.record.status.level = std::max(w_.record.status.level, codec::applied_level());
    w_.mode = durable::shard_mode::of(w_.record.status.level, false, false);
  }
  durable::call_record stored(w_, sent);
  if (auto repeated = stored.find_reply()) return *std::move(repeated);

  durable::call_reply response{.position = w_.record.status.position};
  if (starts_recording) {
    if (!is_recording(cursor())) begin_epoch();
    response.cursor = w_.record.cursor;
  } else if (forgets) {
    const auto before = persistence::read_big_endian<std::uint64_t>(sent.message, 0);
    const bool has_more = open_page_ ? drop_paged_before(w_, *open_page_, before)
                                     : durable::drop_events_before(w_, before);
    if (has_more) response.value = "more";
    response.cursor = w_.record.cursor;
  } else {
    const auto wanted = decode_transaction(sent.message);
    if (!wanted) return durable::failed_reply(wanted.error());
    const auto result = transact(*wanted);
    if (!result) return durable::failed_reply(result.error());
    response.value = encode(*result);
  }
  auto bytes = durable::encode_reply(response);
  stored.store(bytes, idempotency_key_ttl_ms);
  finish();
  return reply::ok(std::move(bytes));
}

outcome<transaction_result> store_write::transact(const transaction& sent) {
  transaction_result result{.succeeded = true, .version = entry_.index};
  for (const auto& condition : sent.conditions) {
    const auto found = read(condition.key);
    if (read_bytes_ > entry_read_bytes_max) return exceeds("reads", entry_read_bytes_max);
    if (is_met(condition, found)) continue;
    result.succeeded = false;
    result.found_version = found.version;
    break;
  }
  std::size_t returned_bytes = 0;
  for (const auto& next : result.succeeded ? sent.then : sent.otherwise) {
    returned_bytes += result.results.emplace_back(run_step(next)).value.size();
    if (read_bytes_ > entry_read_bytes_max) return exceeds("reads", entry_read_bytes_max);
    if (returned_bytes > list_bytes_max) return exceeds("returns", list_bytes_max);
  }
  return result;
}

entry store_write::run_step(const step& next) {
  if (next.kind == step_kind::get) return read(next.key);
  cancel_timer(next.key);
  if (next.kind == step_kind::erase) {
    const auto found = read(next.key);
    if (found.exists()) {
      w_.batch.erase(state_key(next.key));
      note(change_kind::erase, next.key);
    }
    return {next.key, found.version, {}, found.expires_ms};
  }
  const auto expires_ms = next.ttl_ms ? w_.now_ms() + *next.ttl_ms : 0;
  put_record(w_.batch, next.key, {entry_.index, next.value, expires_ms});
  if (next.ttl_ms) {
    durable::add_timer(w_, {.kind = durable::work_kind::timer,
                            .id = w_.take_id(),
                            .time_ms = expires_ms,
                            .actor = timer_owner(next.key)});
  }
  note(change_kind::put, next.key, next.value, expires_ms);
  return {next.key, entry_.index, {}, expires_ms};
}

reply store_write::tick() {
  if (w_.record.next_timer_ms <= w_.now_ms()) {
    for (const auto& due : durable::due_timers(w_, w_.limits.entry_handlers_max)) {
      if (read_bytes_ > entry_read_bytes_max) break;
      const auto& key = due.actor.key;
      cancel_timer(key);
      // A plain put removes the deadline, but leaves the timer.
      if (read(key).expires_ms == 0) continue;
      w_.batch.erase(state_key(key));
      note(change_kind::expire, key);
    }
    durable::update_next_timer(w_);
  }
  durable::expire_call_records(w_, w_.limits.tick_rows_max);
  finish();
  return reply::ok(durable::encode_reply(w_.record.status));
}

void store_write::after_put(const put& written) {
  open_page_ = read_head(w_.batch, w_.record);
  if (!open_page_) load();
  if (!is_recording(cursor())) return;
  note(change_kind::put, written.key, written.value);
  finish();
}

void store_write::after_erase(std::string_view key) {
  load();
  const auto timers = w_.record.status.timers;
  cancel_timer(key);
  if (!is_recording(cursor()) && timers == w_.record.status.timers) return;
  note(change_kind::erase, key);
  finish();
}

entry store_write::read(std::string_view key) {
  auto found = read_entry(w_.batch, key);
  read_bytes_ += found.value.size();
  return found;
}

void store_write::cancel_timer(std::string_view key) {
  if (w_.record.status.timers == 0) return;
  if (const auto timer = durable::find_timer(w_.batch, timer_owner(key), {})) {
    durable::remove_timer(w_, *timer);
  }
}

void store_write::note(change_kind kind, std::string_view key, std::string_view value,
                       std::uint64_t expires_ms) {
  if (!is_recording(cursor())) return;
  auto& added = event_.changes.emplace_back(change{kind, std::string(key), {}, expires_ms});
  if (kind == change_kind::put && value.size() <= event_value_bytes_max) added.value = value;
}

/// A plain put has no stamp, so its bytes help to tell one history from another.
void store_write::begin_epoch() {
  std::string id;
  for (const auto part : {entry_.term.value(), entry_.index.value(), w_.now_ms()}) {
    durable::append_number(id, part);
  }
  durable::begin_epoch(w_, codec::checksum64(id, entry_.data.view()));
  w_.record.last_term = entry_.term.value();
  w_.record.last_index = entry_.index.value();
}

void store_write::record_event() {
  if (durable::starts_epoch(w_.record, entry_)) begin_epoch();
  w_.record.last_index = entry_.index.value();
  if (codec::supports(codec::applied_level(), codec::feature::event_pages)) {
    if (!open_page_) open_page_.emplace();
    append_paged(w_, *open_page_, encode(event_));
    return;
  }
  // The owner has no row, so the shard row names its last event.
  durable::actor_record owner{.last_event = w_.record.last_orphan_event};
  durable::append_event(w_, store_address, owner, encode(event_));
  w_.record.last_orphan_event = owner.last_event;
}

void store_write::finish() {
  if (!event_.changes.empty()) record_event();
  if (open_page_) write_head(w_, *open_page_);
  if (has_shard_row_) {
    w_.record.status.next_tick_ms = durable::next_tick_ms(w_.record);
    w_.batch.put(durable::row_key(durable::row_kind::shard), durable::encode_fields(w_.record));
  }
  has_written_ = true;
}

}  // namespace troupe::processors::kv
