// restored_kinds: creates those groups of a backup's kinds that the cluster does not have, and
// notices the ones that are removed during the restore. Independent of their data. See
// docs/internals/backup.md.
//
// All functions block.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "backup/restore_plan.hpp"

namespace troupe {
class node;
}

namespace troupe::groups {

/// Those of `groups` that create_groups() would create, with the voters that they get while
/// placement is disabled. `apps` are the backup's. Changes nothing. Errors: refused, or that of
/// reading the directory.
raft::expected<std::vector<restored_group>, error> groups_to_create(
    node& on, const std::vector<codec::backup_app>& apps, const std::vector<std::string>& groups);

/// Safe to repeat. Returns once they accept commands, and this node runs those that are placed on
/// it. `pause` waits for a moment, and returns false to give up.
error create_groups(node& on, const std::vector<codec::backup_app>& apps,
                    const std::vector<std::string>& groups, const std::function<bool()>& pause);

/// Sets the plan's `ids`.
error note_group_ids(node& on, const std::vector<std::string>& groups, restore_plan& plan);
bool has_removed_groups(node& on, const restore_plan& plan);

/// Without this, the restore would wait for them forever.
void drop_removed_groups(node& on, restore_plan& plan);

}  // namespace troupe::groups
