// protocol_fields: the field lists that the protocol and a shard's rows share (codec/fields.hpp).
// Independent of operations and keys.
//
// The grammars of a shard share one notation. Fields are msgpack values that follow each other
// without an enclosing array. `[x]` is an array, and `x?` an array of zero or one elements. `(x)`
// ends its record, and is left out unless it is needed. Names are `str`, and encoded values `bin`.
//
//   actor      = type key
//   error      = code message                                  code 0: none
//   cursor     = epoch history event
//   queue      = count bytes
//   place      = shard_index shard_count
//   mark       = restore_number is_unfinished (is_resharding)
//   item       = kind id time_ms actor sender:actor name payload failure:error timer_name
//                effect_key dead_letter_id failed_ms reason:error can_retry
//                (trace (schedule (tag caller reply_row)))     unused fields are empty
//   call_reply = is_stale error value cursor revision position (pending_key (incarnation))
//   message    = sequence previous [item]?
//   channel    = peer sent acknowledged received queued:queue oldest_ms gaps history
//   backlog    = actor inbox:queue first purged_to deleted_to turn message_bytes response_bytes
//                effect_bytes awaited destroyed_id is_revived pause paused_position paused_ms
//
//   status     = counts (sharding (extension (mark)))
//   counts     = position now_ms origin version schema_version next_tick_ms next_id last_effect_id
//                oldest_message_ms actors timers lanes messages:queue effects:queue events:queue
//                idempotency_keys:queue dead_letters:queue dead_letters_dropped
//   sharding   = place outgoing:queue oldest_outgoing_ms outgoing_added destinations:bin
//                held_until_ms gaps last_gap_ms last_gap_from
//   extension  = level totals options_version [[version running stuck]…]
//                from level 5: waiting_requests oldest_ms [[type since_ms until_ms review_from?]…]
//                from level 8: exception:pauses waiting_restarts run:bin why:bin
//   totals     = rows inboxes:queue items_added first_turn next_turn operator:pauses
//                own_sends:pauses shard_full:pauses retry_position undeclared_results
//                has_deliveries
//   pauses     = count position since_ms
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "codec/feature.hpp"
#include "codec/fields.hpp"
#include "durable/protocol.hpp"
#include "durable/trace_link.hpp"

namespace troupe::durable {

inline constexpr std::size_t error_message_bytes_max = 4096;

/// The rule for an error: its code and its message.
struct as_error {
  static void write(codec::field_writer& w, const error& value) {
    w.integer(static_cast<std::uint64_t>(value.code));
    w.text(value.message);
  }
  static void read(codec::field_reader& r, std::string_view field, error& value) {
    value.code = static_cast<error_code>(r.integer(field, UINT16_MAX));
    value.message = r.text(field, error_message_bytes_max);
  }
};

/// The rule for a trace link that ends its record. It takes no space if it is empty.
struct as_final_trace {
  static void write(codec::field_writer& w, const std::string& link) {
    if (!link.empty()) w.binary(link);
  }
  static void read(codec::field_reader& r, std::string_view field, std::string& link) {
    if (r.bytes_left() == 0) return;
    link = r.binary(field, trace_link_bytes);
    r.require(link.size() == trace_link_bytes, "trace: must have 56 bytes");
  }
};

/// Shortens the message to its limit, and replaces a code that would mislead the receiver of a
/// final result: success, or one that calls for a retry.
error as_final(error failure);

// Names and keys are limited where they are used, so that the error can explain the rule.
void fields(auto& f, codec::is<actor_address> auto& m) {
  f("actor type", m.type);
  f("actor key", m.key);
}

void fields(auto& f, codec::is<event_cursor> auto& m) {
  f("cursor epoch", m.epoch);
  f("cursor history", m.history);
  f("cursor event", m.event);
}

void fields(auto& f, codec::is<queue_size> auto& m) {
  f("count", m.count);
  f("bytes", m.bytes);
}

void fields(auto& f, codec::is<shard_place> auto& m) {
  f("shard", m.index);
  f("shard count", m.count);
  f.require(is_valid_shard_count(m.count) && m.index < m.count, "shard: does not exist");
}

/// Starts a last part of a record that is written only if `is_needed`. Returns whether it is
/// present.
inline bool final_part(codec::field_writer& /*w*/, bool is_needed) {
  return is_needed;
}
inline bool final_part(codec::field_reader& r, bool /*is_needed*/) {
  return r.bytes_left() > 0;
}

/// The rule for a call's value. A failure's reason takes its place, where clients that know no
/// reasons ignore it.
struct as_value_or_reason {
  static void write(codec::field_writer& w, const call_reply& reply) {
    const auto reason = static_cast<char>(reply.failure.reason);
    w.binary(reason == 0 ? std::string_view(reply.value) : std::string_view(&reason, 1));
  }
  static void read(codec::field_reader& r, std::string_view field, call_reply& reply) {
    codec::as::binary{}.read(r, field, reply.value);
    if (reply.failure.code == error_code::ok || reply.value.size() != 1) return;
    reply.failure.reason = static_cast<error_reason>(reply.value.front());
    if (reply.failure.reason != error_reason::unspecified) reply.value.clear();
  }
};

void fields(auto& f, codec::is<call_reply> auto& m) {
  f("is_stale", m.is_stale);
  f("failure", m.failure, as_error{});
  f("value", m, as_value_or_reason{});
  f("cursor", m.cursor);
  f("revision", m.revision);
  f("position", m.position);
  if (!final_part(f, !m.pending_key.empty() || m.incarnation != 0)) return;
  f("pending_key", m.pending_key);
  if (final_part(f, m.incarnation != 0)) {
    f("incarnation", m.incarnation);
    return f.require(m.incarnation != 0, "incarnation: must be left out if it is 0");
  }
  f.require(!m.pending_key.empty(), "pending_key: must be left out if it is empty");
}

inline constexpr codec::as::at_most as_shard_index{shard_count_max - 1};

/// The rule for a set of shards: one bit each, lowest first, without the zero bytes at the end.
struct as_shard_set {
  static void write(codec::field_writer& w, const std::bitset<shard_count_max>& shards);
  static void read(codec::field_reader& r, std::string_view field,
                   std::bitset<shard_count_max>& shards);
};

void fields_before_place(auto& f, codec::is<shard_status> auto& m) {
  f("position", m.position);
  f("now_ms", m.now_ms);
  f("origin", m.origin);
  f("version", m.version);
  f("schema_version", m.schema_version);
  f("next_tick_ms", m.next_tick_ms);
  f("next_id", m.next_id);
  f("last_effect_id", m.last_effect_id);
  f("oldest_message_ms", m.oldest_message_ms);
  f("actors", m.actors);
  f("timers", m.timers);
  f("lanes", m.lanes);
  f("messages", m.messages);
  f("effects", m.effects);
  f("events", m.events);
  f("idempotency_keys", m.idempotency_keys);
  f("dead_letters", m.dead_letters);
  f("dead_letters_dropped", m.dead_letters_dropped);
}

void fields(auto& f, codec::is<backlog> auto& m) {
  f("actor", m.actor);
  f("inbox", m.inbox);
  f("first", m.first);
  f("purged_to", m.purged_to);
  f("deleted_to", m.deleted_to);
  f("turn", m.turn);
  f("message_bytes", m.message_bytes);
  f("response_bytes", m.response_bytes);
  f("effect_bytes", m.effect_bytes);
  f("awaited", m.awaited);
  f("destroyed_id", m.destroyed_id);
  f("is_revived", m.is_revived);
  f("pause", m.pause, codec::as::at_most{pause_reasons.size()});
  f("paused_position", m.paused_position);
  f("paused_ms", m.paused_ms);
}

void fields(auto& f, codec::is<paused_actors> auto& m) {
  f("paused count", m.count);
  f("paused position", m.position);
  f("paused since_ms", m.since_ms);
}

void fields(auto& f, codec::is<backlog_totals> auto& m) {
  f("backlog rows", m.rows);
  f("inboxes", m.inboxes);
  f("items_added", m.items_added);
  f("first_turn", m.first_turn);
  f("next_turn", m.next_turn);
  f("operator", m.paused(pause_reason::by_operator));
  f("own_sends", m.paused(pause_reason::own_sends));
  f("shard_full", m.paused(pause_reason::shard_full));
  f("retry_position", m.retry_position);
  f("undeclared_results", m.undeclared_results);
  f("has_deliveries", m.has_deliveries);
}

void fields(auto& f, codec::is<restore_mark> auto& m) {
  f("restore", m.number);
  f("is_unfinished", m.is_unfinished);
  f.require(m.number != 0, "restore: must not be 0");
  if (!final_part(f, m.is_resharding)) return;
  f("is_resharding", m.is_resharding);
  f.require(m.is_resharding, "is_resharding: must be left out if it is false");
}

void fields(auto& f, codec::is<workflow_runs> auto& m) {
  f("version", m.version);
  f("running", m.running);
  f("stuck", m.stuck);
}

void fields(auto& f, codec::is<waiting_requests> auto& m) {
  f("waiting requests", m.count);
  f("oldest_ms", m.oldest_ms);
}

void fields(auto& f, codec::is<type_pause> auto& m) {
  f("type", m.type);
  f("since_ms", m.since_ms);
  f("until_ms", m.until_ms);
  f("review_from", m.review_from, codec::as::optional{codec::as::binary{}});
}

void fields_from_level(auto& f, codec::is<shard_status> auto& m, bool is_followed) {
  f("level", m.level, codec::as::at_most{static_cast<std::uint64_t>(codec::newest_group_level)});
  f("backlogs", m.backlogs);
  f("options_version", m.options_version);
  f("runs", m.runs, codec::as::list{UINT32_MAX, "run counts", codec::as::tuple{3}});
  f.require(m.supports(codec::feature::inboxes) || final_part(f, is_followed),
            "level: must be left out if it is below 3");
  if (!m.supports(codec::feature::permit_queues)) return;
  f("permit_waits", m.permit_waits);
  if (!m.supports(codec::feature::operator_pauses)) return;
  f("type_pauses", m.type_pauses, codec::as::list{UINT32_MAX, "pause", codec::as::tuple{4}});
  if (!m.supports(codec::feature::kept_work)) return;
  f("exception", m.backlogs.paused(pause_reason::exception));
  f("waiting restarts", m.restart_waits.count);
  f("waiting run", m.restart_waits.run, codec::as::binary{});
  f("waiting for", m.restart_waits.why, codec::as::binary{});
}

/// `is_followed`: more is written after it, so no part is left out.
void fields_from_place(auto& f, codec::is<shard_status> auto& m, bool is_followed = false) {
  if (!final_part(f, m.place.count > 1 || m.supports(codec::feature::inboxes) || is_followed)) {
    return;
  }
  f("place", m.place);
  f("outgoing", m.outgoing);
  f("oldest_outgoing_ms", m.oldest_outgoing_ms);
  f("outgoing_added", m.outgoing_added);
  f("destinations", m.destinations, as_shard_set{});
  f("held_until_ms", m.held_until_ms);
  f("gaps", m.gaps);
  f("last_gap_ms", m.last_gap_ms);
  f("last_gap_from", m.last_gap_from, as_shard_index);
  if (final_part(f, m.supports(codec::feature::inboxes) || is_followed)) {
    return fields_from_level(f, m, is_followed);
  }
  f.require(m.place.count > 1, "shard count: must be left out if it is 1");
}

void fields(auto& f, codec::is<shard_status> auto& m) {
  fields_before_place(f, m);
  fields_from_place(f, m, m.restore.number != 0);
  if (final_part(f, m.restore.number != 0)) f("restore", m.restore);
}

void fields_before_trace(auto& f, codec::is<actor_query> auto& m) {
  f("actor", m.actor);
  f("name", m.name);
  f("message", m.message, codec::as::binary{});
  f("caller", m.caller, codec::as::text{caller_bytes_max});
}

void fields_before_trace(auto& f, codec::is<work_item> auto& m) {
  f("kind", m.kind, codec::as::at_most{static_cast<std::uint64_t>(work_kind::call)});
  f("id", m.id);
  f("time_ms", m.time_ms);
  f("actor", m.actor);
  f("sender", m.sender);
  f("name", m.name);
  f("payload", m.payload, codec::as::binary{});
  f("failure", m.failure, as_error{});
  f("timer_name", m.timer_name);
  f("effect_key", m.effect_key);
  f("dead_letter_id", m.dead_letter_id);
  f("failed_ms", m.failed_ms);
  f("reason", m.reason, as_error{});
  f("can_retry", m.can_retry);
}

/// How many fields from the trace on an item has: they end with the last that it needs.
inline std::size_t optional_fields_of(const work_item& m) {
  if (!m.tag.empty() || !m.caller.empty() || !m.reply_row.empty()) return 5;
  if (!m.schedule.empty()) return 2;
  return m.trace.empty() ? 0 : 1;
}

/// `has(n)` says whether at least n of these fields are present.
void fields_from_trace(auto& f, codec::is<work_item> auto& m, const auto& has) {
  if (!has(1)) return;
  f("trace", m.trace, codec::as::binary{trace_link_bytes});
  const bool has_schedule = has(2);
  f.require(m.trace.size() == trace_link_bytes || (m.trace.empty() && has_schedule),
            "trace: must have 56 bytes");
  if (!has_schedule) return;
  f("schedule", m.schedule);
  if (!has(5)) return f.require(!m.schedule.empty(), "schedule: must be left out if it is empty");
  f("tag", m.tag);
  f("caller", m.caller);
  f("reply_row", m.reply_row, codec::as::binary{});
  f.require(optional_fields_of(m) == 5, "tag: must be left out if the rest is empty");
}

void fields(auto& f, codec::is<work_item> auto& m) {
  fields_before_trace(f, m);
  fields_from_trace(f, m, [&](std::size_t n) { return final_part(f, optional_fields_of(m) >= n); });
}

/// In a list, the length of an item's array says which of the optional fields it has.
struct as_listed_item {
  static constexpr std::size_t untraced_fields = 18;

  static void write(codec::field_writer& w, const work_item& item) {
    w.array(untraced_fields + optional_fields_of(item));
    fields(w, item);
  }
  static void read(codec::field_reader& r, std::string_view field, work_item& item) {
    const auto count = r.array(field, untraced_fields + 5);
    r.require(count >= untraced_fields, "item: has too few fields");
    fields_before_trace(r, item);
    fields_from_trace(r, item, [&](std::size_t n) { return count >= untraced_fields + n; });
    r.require(count == untraced_fields + optional_fields_of(item), "item: has too few fields");
  }
};

void fields(auto& f, codec::is<channel_message> auto& m) {
  f("sequence", m.sequence);
  f("previous", m.previous);
  f("item", m.item, codec::as::optional{as_listed_item{}});
}

void fields(auto& f, codec::is<channel> auto& m) {
  f("peer", m.peer, as_shard_index);
  f("sent", m.sent);
  f("acknowledged", m.acknowledged);
  f("received", m.received);
  f("queued", m.queued);
  f("oldest_ms", m.oldest_ms);
  f("gaps", m.gaps);
  f("history", m.history);
}

template <class Record>
std::string encode_fields(const Record& record) {
  constexpr std::size_t typical_bytes = 192;
  codec::field_writer w(typical_bytes);
  fields(w, record);
  return std::move(w).take();
}

template <class Record>
raft::expected<Record, error> decode_fields(std::string_view bytes) {
  codec::field_reader r(bytes);
  raft::expected<Record, error> record(std::in_place);  // every path returns it, so it never moves
  fields(r, *record);
  r.finish();
  if (!r.ok()) record = raft::unexpected(error{error_code::invalid_argument, r.error().what, {}});
  return record;
}

}  // namespace troupe::durable
