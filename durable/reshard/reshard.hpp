// reshard: turns the states of an app's shards into the states of another number of shards.
// Independent of handlers, of backups and of where the states are stored.
//
// The new shards' position, time, revision and next ID continue from the highest of the old ones.
//
//   actors, tables, timers, effects   follow their actor and keep their IDs, as do idempotency
//                                     keys. So cancelling an effect by ID must try each shard.
//   inboxes, level 2's queue, mail    join the receiver's inbox in this order, without the
//                                     messages that their shard has already received
//   charges, turns, pauses            are derived from the items; only an operator's pause is kept
//   indexes                           get one ID for all shards; filling continues from the lowest
//                                     unfilled key
//   row types                         every shard gets the record with the latest conflict, or else
//                                     with the highest version
//   dead letters                      get IDs of their new shard, in the same order
//   lanes, events, epochs, garbage    are dropped, so delayed attempts are stale and cursors
//                                     expire; but see client_rows.hpp
#pragma once

#include <bitset>
#include <cstdint>
#include <span>
#include <string_view>

#include "codec/feature.hpp"
#include "codec/group_level.hpp"
#include "durable/protocol.hpp"
#include "troupe/error.hpp"
#include "troupe/processor.hpp"

namespace troupe::durable {

/// The first bytes of the *bulk rows*, in order: index rows, idempotency keys, actors and tables.
/// reshard() writes each once and never reads it back. Unless the count falls, a new shard gets
/// those of one kind in key order, so they can go straight into sorted files.
inline constexpr std::string_view bulk_row_kinds = "IKTat";

struct reshard_options {
  /// The number of the resharding that has frozen the old shards; 0 if they are from a backup.
  /// Clients continue after a resharding, so it also keeps their lanes, and events in a split.
  std::uint64_t number = 0;
  /// New shards that the caller discards. They may be incomplete, and the others do not change.
  std::bitset<shard_count_max> unwanted{};
  /// The own records of the old shards, by index, which have the messages between them. It may be
  /// empty if none is queued there.
  std::span<const state_view* const> own{};
};

/// `from` has all shards of one moment and `to` empty states, both by index. The new shards need
/// level 3, and are stopped in every cluster whose origin is not `origin`. Deterministic. It reads
/// each bulk row once, and holds 24 bytes in memory for each actor of one old shard that has
/// tables. `level` is that of the cluster or backup, which an idle shard may not have stored yet.
/// Error: refused, also if a state throws std::runtime_error; `to` is then incomplete.
[[nodiscard]] error reshard(std::span<const state_view* const> from,
                            std::span<state_batch* const> to, bool has_workers,
                            std::uint64_t origin,
                            codec::group_level level = codec::level_of(codec::feature::inboxes),
                            const reshard_options& options = {});

}  // namespace troupe::durable
