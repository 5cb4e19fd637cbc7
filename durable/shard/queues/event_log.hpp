// event_log: a shard's most recent events, and the cursors into them. A reader gets every event of
// an actor in order, or learns that its cursor has expired. Independent of what events mean.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "durable/shard/storage/shard_write.hpp"

namespace troupe::durable {

/// The start of the history, like the default cursor, and the same to an earlier release. But it
/// gives no events of an actor that no longer exists, so it suits a key's next user.
inline constexpr event_cursor start_of_living_actor{.event = 1};

/// A poll's reply ends with the event that exceeds this.
inline constexpr std::size_t poll_bytes_max = std::size_t{1} << 20U;

/// The number of the oldest event that is left, or else of the next one.
inline std::uint64_t oldest_event(const shard_record& shard) {
  return shard.cursor.event - shard.status.events.count;
}

/// Whether history may have been lost since the shard's last entry: in a new term, or in a restore.
bool starts_epoch(const shard_record& shard, const command& entry);

/// Ends the current epoch. A cursor from an entry that the history does not contain has either an
/// unknown `history` or an event beyond the end of its epoch.
void begin_epoch(shard_write& w, std::uint64_t history);

/// Drops the oldest events above the limit. Updates `owner.last_event`.
void append_event(shard_write& w, const actor_address& actor, actor_record& owner,
                  std::string value);

/// Deletes the actor's events, and expires the cursors before its last one. Needs level 5.
void erase_events(shard_write& w, const actor_address& actor);

/// Likewise for a key that gets another actor. Reads nothing if no event of `owner` can be left.
void erase_earlier_events(shard_write& w, const actor_address& actor, const actor_record& owner);

/// Drops the events below this number, as many as one entry may. True if some are left.
bool drop_events_before(shard_write& w, std::uint64_t number);

/// From the start of the history, events that were erased are no gap.
poll_reply read_events(const state_view& view, const shard_record& shard, const poll_query& query);

/// False for a cursor from a history that a restore or rescue has lost.
bool is_in_history(const state_view& view, const shard_record& shard, const event_cursor& cursor);

}  // namespace troupe::durable
