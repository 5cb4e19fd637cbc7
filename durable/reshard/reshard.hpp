// reshard: turns the saved states of an app's shards into the states of another number of shards
// (docs/specification/actor-format.md#another-shard-count). Independent of handlers, of backups and
// of where the states are stored.
#pragma once

#include <cstdint>
#include <span>

#include "codec/group_level.hpp"
#include "troupe/error.hpp"
#include "troupe/processor.hpp"

namespace troupe::durable {

/// `from` has all shards of one backup and `to` empty states, both by index. The new shards need
/// level 3, and are stopped in every cluster whose origin is not `origin`. Deterministic, and holds
/// only a few rows in memory. `level` is that of the backup, which an idle shard may not have
/// stored yet. Error: refused; `to` is then incomplete.
[[nodiscard]] error reshard(std::span<const state_view* const> from,
                            std::span<state_batch* const> to, bool has_workers,
                            std::uint64_t origin,
                            codec::group_level level = codec::group_level::level_3);

}  // namespace troupe::durable
