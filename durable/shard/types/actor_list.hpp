// actor_list: reads one page of a shard's actors, by key prefix and indexed fields. Independent of
// other shards; merge_pages() combines their pages.
//
//   bound   a page ends after it has read about 16,384 index rows
#pragma once

#include "durable/encoding/schema.hpp"
#include "durable/shard/storage/rows.hpp"

namespace troupe::durable {

/// See actors_query.
raft::expected<actors_reply, error> read_actors(const state_view& view, const shard_record& shard,
                                                const schema& active, const actors_query& query);

}  // namespace troupe::durable
