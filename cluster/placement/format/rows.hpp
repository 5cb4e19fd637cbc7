// rows: the directory as keys and values, one row per record. Independent of the store.
//
// A key starts with its row_kind, and an id in a key is a big-endian u64. An entry writes `c` and
// the rows that it changes, and any query returns `c`. field_rules.hpp has the notation.
//
//   a name  app
//   c       [term, index, time_ms] of the last entry that was not rejected
//   e name  [{type: since_ms}]
//   h name  [number, phase, [[id, configuration, hash]…], {node: storage_id}, [awaited node…],
//            reason]
//   k       [node, [id…], number], without groups once the hold has ended
//   l       [time_ms] of the end of the last move for load
//   m       configuration, while every node holds every group
//   n id    [description, down since?, is draining]
//   o       [[[id or 0, joining node]…], generation that stays joint, its group or 0], from the
//           take-over until placement is enabled
//   p id    [name, app name, initial voters {node: storage_id}, initial learners likewise,
//            desired configuration, generation, is converged, [settled voter…],
//            [possible voter…], [reason, [node…], started_ms]?, cooldown since?,
//            [leaving node…], retiring {node: [generation, position]}, tail]; group_tail_rule
//            in rows.cpp has the tail
//   q id    [size_max?, write_rate_max?]
//   r id    the generation at which a shard, or a kind's group of an earlier era, was removed
//   s       [mode, replicas, repair_after_ms, time of the last growth?]
//   u name  [size_max?, write_rate_max?]
//   w       {era: generation} of the last removal of a kind's group
//   x id    [name, [awaited node…], how many of them may remain]
//   z name  [replicas, [zone…], one per zone]
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/placement/directory/commands.hpp"
#include "cluster/placement/directory/records.hpp"

namespace troupe::placement {

/// The first byte of a key. Nodes sort before groups, so a scan loads them first.
enum class row_kind : char {
  app = 'a',
  clock = 'c',
  app_pause = 'e',
  resharding = 'h',
  hold = 'k',
  load_moved = 'l',
  members = 'm',
  node = 'n',
  roles = 'o',
  group = 'p',
  group_quota = 'q',
  removed = 'r',
  settings = 's',
  kind_quota = 'u',
  last_removals = 'w',
  closing = 'x',
  layout = 'z',
};

inline row_kind kind_of(std::string_view key) {
  return static_cast<row_kind>(key.empty() ? '\0' : key.front());
}
/// None unless the row is a group, its quota, its closing record or its tombstone.
group_id group_of(std::string_view key);

/// The rows that `asked` may change, in the order in which to load them. Call it before `apply`.
std::vector<std::string> keys_in_scope(const directory& state, const command& asked);
/// None if the directory has no such record.
std::optional<std::string> row_at(const directory& state, std::string_view key);

/// Adds or replaces the row's record. False if the row is malformed.
[[nodiscard]] bool load_row(directory& state, std::string_view key, std::string_view value);
void unload_row(directory& state, std::string_view key);

/// The last entry that was not rejected. Its row is not part of `directory`.
struct log_clock {
  generation position;
  std::uint64_t time_ms = 0;
};

inline constexpr std::string_view clock_key = "c";
std::string encode_clock(const log_clock& clock);
std::optional<log_clock> decode_clock(std::string_view value);

}  // namespace troupe::placement
