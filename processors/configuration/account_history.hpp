// account_history: tells whether the cluster's accounts descend from those in a backup. A restore
// then keeps them, because going back would revive passwords, users and permissions that have
// ended. Independent of commands and of backup files.
//
// The first user's salted hash gives the history an ID. Backups have it, so it also protects a
// cluster that was restored from another's backup, and lets a standby follow newer backups until
// its own accounts change. Accounts from before level 8 have no ID. They descend from a backup that
// has each of their passwords that was set before it.
//
// On disk: do not change.
//   "a"  → the history's ID and the index of its last change, each 8 bytes big-endian, from
//          level 8. Backups have it, so a restored cluster continues the saved one's history.
//   "vb" → the index of the last restore that went back on request; a cluster record
//   "vk" → empty, if the last restore kept accounts that differ from the backup's; likewise
//   "vs" → the saved and the restored index of the last restore that replaced them; likewise
#pragma once

#include <cstdint>

#include "persistence/database/cluster_records.hpp"
#include "troupe/processor.hpp"

namespace troupe::processors::auth {

/// `new_id` is 0 unless the change adds the first user. Accounts from before level 8 therefore
/// never get an ID, just as their earlier backups have none.
void note_account_change(persistence::state_batch& batch, raft::log_index index,
                         std::uint64_t new_id);

/// For a permission that names one group. A restore revokes those too, which must not make a
/// standby's accounts newer than the next backup's. So this advances the history by only one: the
/// saved cluster has counted each of these revocations as well.
void note_revocation_for_group(persistence::state_batch& batch);

/// All rows of accounts, and what a restore does to them.
persistence::dependent_keys keys_of_accounts();

}  // namespace troupe::processors::auth
