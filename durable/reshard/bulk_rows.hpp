// bulk_rows: moves the rows that make up nearly all of a large app: actors, tables, indexes and
// idempotency keys. Each kind takes one sequential scan. Independent of waiting work.
#pragma once

#include <deque>
#include <map>
#include <string>

#include "durable/reshard/old_shard.hpp"
#include "durable/shard/storage/shard_write.hpp"
#include "durable/shard/types/type_options.hpp"

namespace troupe::durable {

/// Changes only the successors of `from`, and keeps the order that bulk_row_kinds promises.
/// `options` are those of the new shards, by row key.
void move_bulk_rows(const old_shard& from, std::deque<shard_write>& to,
                    const std::map<std::string, type_options>& options);

}  // namespace troupe::durable
