#include "durable/shard/queues/event_log.hpp"

#include <algorithm>

#include "codec/checksum.hpp"
#include "codec/feature.hpp"
#include "groups/index_margin.hpp"
#include "persistence/big_endian.hpp"

namespace troupe::durable {

struct event_record {
  std::uint64_t previous = 0;  ///< the actor has no event between that one and this one
  std::string value{};
};

void fields(auto& f, codec::is<event_record> auto& m) {
  f("previous", m.previous);
  f("value", m.value, codec::as::binary{});
}

struct event_index_record {
  actor_address actor{};
  std::uint64_t bytes = 0;
};

void fields(auto& f, codec::is<event_index_record> auto& m) {
  f("actor", m.actor);
  f("bytes", m.bytes);
}

namespace {

std::string event_key(const actor_address& actor, std::uint64_t number) {
  auto key = row_key(row_kind::event, actor);
  append_number(key, number);
  return key;
}

/// Owns what is left of an actor's erased events, because the actor's key may be personal data too.
/// No actor has an empty type.
actor_address erased_owner(const actor_address& actor) {
  return {{}, std::to_string(codec::checksum64(row_key(row_kind::event, actor)))};
}

bool has_erased_events(const state_view& view, const actor_address& actor, std::uint64_t from) {
  const auto owner = erased_owner(actor);
  bool is_found = false;
  view.scan(row_key(row_kind::event, owner), event_key(owner, from),
            [&](std::string_view /*key*/, std::string_view /*value*/) {
              is_found = true;
              return false;
            });
  return is_found;
}

void drop_oldest_event(shard_write& w) {
  const auto number = oldest_event(w.record);
  const auto index_key = row_key(row_kind::event_index, number);
  // After a split, the numbers of the other shards' events have no row.
  const auto index = find_row<event_index_record>(w.batch, index_key);
  if (!index && (!w.supports(codec::feature::resharding) || w.record.status.events.count == 0)) {
    throw std::runtime_error("a shard row is missing");
  }
  if (index) {
    w.batch.erase(event_key(index->actor, number));
    w.batch.erase(index_key);
  }
  remove_from(w.record.status.events, index ? index->bytes : 0);
}

}  // namespace

bool is_in_history(const state_view& view, const shard_record& shard, const event_cursor& cursor) {
  const auto end = cursor.epoch == shard.cursor.epoch
                       ? shard.cursor
                       : find_row<event_cursor>(view, row_key(row_kind::epoch, cursor.epoch));
  return end && end->history == cursor.history && cursor.event <= end->event;
}

bool starts_epoch(const shard_record& shard, const command& entry) {
  const auto index = entry.index.value();
  return entry.term.value() != shard.last_term || index <= shard.last_index ||
         index - shard.last_index >= groups::index_margin;
}

void begin_epoch(shard_write& w, std::uint64_t history) {
  auto& cursor = w.record.cursor;
  w.batch.put(row_key(row_kind::epoch, cursor.epoch), encode_fields(cursor));
  if (cursor.epoch >= w.limits.epochs_max) {
    w.batch.erase(row_key(row_kind::epoch, cursor.epoch - w.limits.epochs_max));
  }
  ++cursor.epoch;
  cursor.history = history;
}

void append_event(shard_write& w, const actor_address& actor, actor_record& owner,
                  std::string value) {
  const auto number = w.record.cursor.event++;
  const auto bytes = row_overhead_bytes + actor.type.size() + actor.key.size() + value.size();
  w.batch.put(event_key(actor, number),
              encode_fields(event_record{owner.last_event, std::move(value)}));
  w.batch.put(row_key(row_kind::event_index, number),
              encode_fields(event_index_record{actor, bytes}));
  owner.last_event = number;
  add_to(w.record.status.events, bytes);
  while (w.record.status.events.bytes > w.limits.event_bytes_max) drop_oldest_event(w);
}

/// The count of events gives the oldest number, so the index rows stay until they are the oldest.
void erase_events(shard_write& w, const actor_address& actor) {
  const event_index_record erased{erased_owner(actor), row_overhead_bytes};
  const auto prefix = row_key(row_kind::event, actor);
  std::uint64_t last = 0;
  w.batch.scan(prefix, event_key(actor, oldest_event(w.record)), [&](auto key, auto /*value*/) {
    last = persistence::read_big_endian<std::uint64_t>(key, prefix.size());
    const auto index_key = row_key(row_kind::event_index, last);
    remove_from(w.record.status.events, get_row<event_index_record>(w.batch, index_key).bytes);
    add_to(w.record.status.events, erased.bytes);
    w.batch.put(index_key, encode_fields(erased));
    w.batch.erase(key);
    return true;
  });
  if (last != 0) w.batch.put(event_key(erased.actor, last), encode_fields(event_record{}));
}

void erase_earlier_events(shard_write& w, const actor_address& actor, const actor_record& owner) {
  if (owner.last_event >= oldest_event(w.record)) erase_events(w, actor);
}

bool drop_events_before(shard_write& w, std::uint64_t number) {
  const auto end = std::min(number, w.record.cursor.event);
  const auto stop = std::min(end, oldest_event(w.record) + w.limits.tick_rows_max);
  while (oldest_event(w.record) < stop) drop_oldest_event(w);
  return stop < end;
}

poll_reply read_events(const state_view& view, const shard_record& shard, const poll_query& query) {
  const auto owner = load_actor(view, shard, query.actor);
  poll_reply out{.cursor = shard.cursor, .revision = owner.revision};
  if (!query.after) return out;
  out.is_expired = !is_in_history(view, shard, *query.after);
  const auto from = std::max<std::uint64_t>(query.after->event, 1);
  if (out.is_expired || owner.last_event < from) return out;

  auto newest_unread = owner.last_event;  // a bound on the events before the first one read
  std::size_t bytes = 0;
  const auto prefix = row_key(row_kind::event, query.actor);
  const auto start = event_key(query.actor, std::max(from, oldest_event(shard)));
  view.scan(prefix, start, [&](std::string_view key, std::string_view value) {
    auto event = decode_row<event_record>(value);
    newest_unread = std::min(newest_unread, event.previous);
    auto after = shard.cursor;
    after.event = persistence::read_big_endian<std::uint64_t>(key, prefix.size()) + 1;
    bytes += event.value.size();
    out.events.push_back({std::move(event.value), after});
    if (out.events.size() < query.limit && bytes < poll_bytes_max) return true;
    out.cursor = after;
    return false;
  });
  // Dropping the events of other actors does not expire a cursor.
  const bool is_from_start = query.after->epoch == 0 && from == 1;
  if (newest_unread >= from && (from < oldest_event(shard) ||
                                (!is_from_start && has_erased_events(view, query.actor, from)))) {
    return {.is_expired = true, .cursor = shard.cursor, .revision = owner.revision};
  }
  return out;
}

}  // namespace troupe::durable
