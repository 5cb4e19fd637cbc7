// restored_kinds: gives a backup's kinds their layouts, quotas and pauses, creates those of their
// groups that the cluster does not have, and keeps one tenant's data from another's permissions.
// Independent of their data. See docs/internals/backup.md.
//
// All functions block.
//
// Before it creates groups, the node removes other tenants of the saved names, which revokes their
// permissions. If it fails in between, the name is free until the restore is repeated. Without
// `replace` it only revokes, because a removal could discard a write. Both happen before any state
// is replaced, so they never touch accounts that the same restore brings. A group that a rescue
// recreates stays the same tenant, but no longer counts as a copy.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "backup/restore_plan.hpp"

namespace troupe {
class node;
}

namespace troupe::groups {

/// Those of `groups` that register_apps() and create_groups() would create, with the voters that
/// they get while placement is disabled. `apps` are the backup's. Changes nothing. Errors: refused,
/// also if a kind's data would leave its zones, or that of reading the directory.
raft::expected<std::vector<restored_group>, error> groups_to_create(
    node& on, const std::vector<codec::backup_app>& apps, const std::vector<std::string>& groups);

/// Call it before create_groups(), with the selected `apps` and `groups`. Safe to repeat. A kind
/// keeps what is set in this cluster, and gets the rest of its saved layout. It gets nothing if the
/// nodes cannot meet that, or if groups outside the restore would have to move.
error restore_layouts(node& on, const std::vector<codec::backup_app>& apps,
                      const std::vector<std::string>& groups);

/// Call it after create_groups(), with the restored `apps` and `groups`, and all `selected`
/// groups. Safe to repeat. A kind or group keeps the limits that are set in this
/// cluster, and gets its other saved ones. A kind gets none if it has groups outside the restore.
/// Returns the causes for the groups that have failed.
raft::expected<std::map<std::string, std::string>, error> restore_quotas(
    node& on, const std::vector<codec::backup_app>& apps,
    const std::vector<codec::backup_group>& groups, const std::vector<std::string>& selected,
    const std::function<bool()>& pause);

/// Adds the saved pauses of an app with tenants to the directory, from which restored and later
/// tenants get them. The app gets none if it has tenants besides the `selected` groups.
error restore_pauses(node& on, const codec::backup_app& app,
                     const std::vector<std::string>& selected);

/// Whether the existing group `id` is neither the saved one, nor one that a restore has created
/// from that tenant. False if the backup has no IDs.
bool is_other_tenant(const codec::backup_group& saved, raft::group_id id);

/// The IDs of the existing groups for which is_other_tenant() holds, by name.
raft::expected<std::map<std::string, raft::group_id>, error> other_tenants(
    node& on, const std::vector<codec::backup_group>& groups);

// These two take some of other_tenants(), and return the causes for those that fail. `pause` waits
// for a moment, and returns false to give up.

/// Removes them with their permissions, so that create_groups() can create the saved ones. One that
/// has no majority or could not be created again is left unchanged.
raft::expected<std::map<std::string, std::string>, error> remove_other_tenants(
    node& on, const std::map<std::string, raft::group_id>& groups,
    const std::function<bool()>& pause);
/// Revokes the permissions that name them without a wildcard.
raft::expected<std::map<std::string, std::string>, error> revoke_other_tenants(
    node& on, const std::map<std::string, raft::group_id>& groups,
    const std::function<bool()>& pause);

/// Safe to repeat. Returns once they accept commands, with the causes for those that do not.
/// Those of `must_be_new` fail if someone else has created them.
/// `pause` is told how many have ended, waits for a moment, and returns false to give up.
raft::expected<std::map<std::string, std::string>, error> create_groups(
    node& on, const std::vector<codec::backup_app>& apps,
    const std::vector<codec::backup_group>& groups, const std::set<std::string>& must_be_new,
    const std::function<bool(std::size_t)>& pause);

/// The cause for a group that someone else has created.
std::string created_meanwhile(const std::string& group);

bool has_removed_groups(node& on, const restore_plan& plan);

}  // namespace troupe::groups
