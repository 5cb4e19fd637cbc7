// restore_mark: the row in which a shard records its last restore or resharding, and the rules that
// depend on it (docs/internals/backup.md#marks). Independent of how a state is replaced.
#pragma once

#include <set>
#include <string>

#include "durable/shard/storage/shard_write.hpp"

namespace troupe::durable {

/// The pauses that were in force when a restore began. They wait in the mark's row, which is the
/// only one that a restore keeps.
struct operator_pauses {
  std::set<std::string> types{};  ///< the empty one is the whole app
  std::set<actor_address> actors{};

  [[nodiscard]] bool empty() const { return types.empty() && actors.empty(); }
};

/// `key_prefix` is for a view of more than the shard's rows.
restore_mark load_restore_mark(const state_view& view, const std::string& key_prefix = {});

/// Whether a restore must mark an app's only shard: it has a pause to keep, or an unfinished mark.
bool needs_restore_mark(const shard_status& status);

/// A restore and a resharding exclude each other, and only a shard that runs under `origin` can be
/// frozen: its successors will run.
error check_mark(const std::string& app, const shard_status& status, const restore_mark& wanted,
                 std::uint64_t origin);
/// Begins a later restore, or finishes the one that has begun. Any other mark is a repeated or
/// delayed command, and changes nothing. Writes no other row, so the state keeps its content hash.
/// Returns the pauses to put in force again, if this finishes a restore.
[[nodiscard]] operator_pauses mark_restore(shard_write& w, const restore_mark& wanted,
                                           const operator_pauses& in_force);

/// Whether the batch was read before the receiver's last restore.
bool is_from_discarded_history(const shard_status& receiver, const receive_command& batch);
/// A shard that a rescue has recreated or rolled back learns the number from the others' batches.
void adopt_restore(shard_write& w, const receive_command& batch);

/// For whatever would act on a shard whose mark is unfinished. Retriable if the shard is frozen.
error unfinished_restore(const std::string& app, const restore_mark& mark);
/// Retriable, by released clients too.
error being_resharded(const std::string& app);

}  // namespace troupe::durable
