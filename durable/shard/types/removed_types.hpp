// removed_types: what a shard does when a version of a worker app lacks an actor type. The type
// must have no actors, and work that still arrives for it fails. From level 5.
#pragma once

#include "durable/encoding/schema.hpp"
#include "durable/shard/storage/shard_write.hpp"

namespace troupe::durable {

/// `newest` with the types and structs that only `earlier` has, for going back to that.
schema with_removed_parts(schema newest, const schema& earlier);
/// The reverse: `stored` with only the types and structs that `newest` has.
schema without_removed_parts(schema stored, const schema& newest);

/// An invalid_argument, because `next` lacks the type of this actor.
error type_in_use(const schema& next, const actor_address& actor);
/// Error: type_in_use().
[[nodiscard]] error check_removed_types(const state_view& view, const schema& stored,
                                        const schema& next);
/// Marks the types that `next` lacks, and gives their inboxes a turn, in which the items fail.
void drain_removed_types(shard_write& w, const schema& stored, const schema& next);

}  // namespace troupe::durable
