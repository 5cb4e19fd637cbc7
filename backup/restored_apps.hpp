// restored_apps: registers the worker apps of a backup, which a new cluster does not have.
// Independent of their data. See docs/internals/backup.md.
//
// All functions block.
//
// The node registers them only once it has verified the whole file, as a worker would but without a
// schema. If it fails after that, empty apps remain, and the restore can be repeated. An app with
// tenants is registered with its home group. Every home group of one name is the same tenant, so
// the new one takes the saved state.
#pragma once

#include <functional>
#include <vector>

#include "backup/restore_plan.hpp"

namespace troupe {
class node;
}

namespace troupe::groups {

/// The shards that register_apps() would create, with the voters that they get while placement is
/// disabled. Changes nothing. Errors: refused, or that of reading the directory.
raft::expected<std::vector<restored_group>, error> shards_to_create(
    node& on, const std::vector<codec::backup_app>& apps);

/// Empty unless an app of these groups is being resharded, or has got another count since they were
/// chosen. A resharding that begins later finds the restore; see check_not_being_restored().
std::string check_not_resharded(node& on, const std::vector<std::string>& groups);

/// Safe to repeat. Returns once every shard is running, or the home group of a new app with
/// tenants. `pause` waits between two attempts, and returns false to give up.
error register_apps(node& on, const std::vector<codec::backup_app>& apps,
                    const std::function<bool()>& pause);

}  // namespace troupe::groups
