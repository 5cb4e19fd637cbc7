// garbage: rows that nothing reads any more, which ticks delete because there may be millions.
// Independent of what the rows were for.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "durable/shard/storage/shard_write.hpp"

namespace troupe::durable {

/// All tables of a destroyed actor.
void discard_tables(shard_write& w, std::uint64_t tables_id);
/// The rows whose keys start with `prefix`, which must never be used again. Needs level 3.
void discard_rows(shard_write& w, std::string_view prefix);
void delete_garbage(shard_write& w, std::uint64_t rows_max);

/// Whether the shard still has rows of earlier deletions: garbage that was discarded while its next
/// ID was below `next_id`, or purged inbox items. Each key of `view` starts with `space`.
bool has_pending_deletions(const state_view& view, const std::string& space, std::uint64_t next_id);

}  // namespace troupe::durable
