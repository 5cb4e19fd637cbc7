// restore_mark: the row in which one of several shards records its last restore, and the rules that
// depend on it (docs/internals/backup.md). Independent of how a state is replaced.
#pragma once

#include <string>

#include "durable/shard/storage/shard_write.hpp"

namespace troupe::durable {

restore_mark load_restore_mark(const state_view& view);

/// Begins a later restore, or finishes the one that has begun. Any other mark is a repeated or
/// delayed command, and changes nothing. Writes no other row, so the state keeps its content hash.
void mark_restore(shard_write& w, const restore_mark& wanted);

/// Whether the batch was read before the receiver's last restore.
bool is_from_discarded_history(const shard_status& receiver, const receive_command& batch);
/// A shard that a rescue has recreated or rolled back learns the number from the others' batches.
void adopt_restore(shard_write& w, const receive_command& batch);

/// For whatever would act on an unfinished restore; names the remedy.
error unfinished_restore(const std::string& app);

}  // namespace troupe::durable
