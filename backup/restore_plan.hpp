// restore_plan: derives the next step of a restore from the groups' current status. One node
// installs the states while it is the only voter, so that no other node can hold conflicting data.
// Then the others become voters again and receive the state from it. Pure: independent of files and
// of how the steps are executed.
//
//     lead -> stand_alone -> take_state -> bring_back -> none
//
// No group installs its state until all have a sole voter, and none restores its voters until all
// have their states. So after any interruption, continuing from the current status completes it.
// The groups of kinds are independent, so each takes these steps without waiting for any other.
// From stand_alone until its voters are back, a group is closed: see groups/member/closure.hpp.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/placement/directory/records.hpp"
#include "codec/backup_format.hpp"
#include "codec/membership.hpp"
#include "groups/cluster_view.hpp"
#include "raft/expected.hpp"
#include "raft/types.hpp"

namespace troupe::groups {

struct restored_group {
  std::string name;
  raft::log_index at;                 ///< a replica that has applied it has the new state
  std::vector<raft::node_id> voters;  ///< before the restore, including this node
  friend bool operator==(const restored_group&, const restored_group&) = default;
};

/// A shard of an app whose shard count the restore changes. The backup's hashes do not cover it.
struct new_shard {
  std::string name;
  std::uint64_t records = 0;
  std::uint64_t hash = 0;
  friend bool operator==(const new_shard&, const new_shard&) = default;
};

struct restore_plan {
  std::string backup;  ///< identifies the backup
  std::vector<restored_group> groups;
  /// Not empty: placement is enabled, and this tells the restore from others of the same backup.
  /// Until the groups are restored, their only voter here is the node that restores them.
  std::string attempt{};
  bool resumes_placement = false;  ///< it was running before the restore
  /// With which the shards are marked (restore_marks.hpp); 0 if they are not.
  std::uint64_t number = 0;
  std::vector<new_shard> new_shards{};
  std::set<std::string> kinds{};  ///< that some of the groups belong to
  /// Of those groups. A later group of the same name must not get the data.
  std::map<std::string, raft::group_id> ids{};
  /// The apps with one shard that are marked too, because that keeps their pauses.
  std::set<std::string> paused{};
  /// Likewise the tenants of apps. Each may fail alone, so they are not among shards_in().
  std::set<std::string> paused_tenants{};
  /// The new states send and receive no messages until all are installed: restored_channels.hpp.
  bool freezes = false;
  /// The number of its hold in the directory; 0 in a stored plan that pauses placement instead.
  std::uint64_t hold = 0;
  /// Empty if the groups' data may be discarded. Otherwise it identifies the client's backup, also
  /// in a share, so that a repetition recognizes the groups that are restored already.
  std::string origin{};
  /// The shards have their marks. They are not marked again, because a closed one would not reply.
  bool is_marked = false;
  /// Marked shards that are no longer among `groups`, because their app had data by then.
  std::set<std::string> kept{};
  /// The apps that an earlier attempt has restored completely. They may run, and are not marked.
  std::set<std::string> finished{};
  bool has_records = false;  ///< each restored state gets a restore_record
  /// The backup's accounts replace the cluster's even if those are newer.
  bool replaces_accounts = false;
  /// The restored group that has kept newer accounts, and so does not have the backup's hash.
  std::string with_kept_accounts{};

  // The rest concerns mainly the groups of kinds. If another group fails, so does the restore.
  bool allows_failures = false;                 ///< the client reports them
  std::map<std::string, std::string> failed{};  ///< with their causes
  std::set<std::string> warned{};               ///< a voter was down, and has yet to get the state
  std::vector<restored_group> earlier{};        ///< by a restore whose failed groups this repeats
  friend bool operator==(const restore_plan&, const restore_plan&) = default;
};

/// The plan's groups that are one of several shards of an app, or `paused`.
std::vector<std::string> shards_in(const restore_plan& plan);

/// Those whose marks are finished at the end: all but the apps that are only partly restored.
std::vector<std::string> shards_to_unmark(const restore_plan& plan);

/// What to do if `peers` has learners or is joint, as during a restore, and has no quorum among the
/// sorted nodes `reached`. Otherwise empty.
std::string stranded_group(const std::string& name, const raft::configuration& peers,
                           const std::vector<raft::node_id>& reached);

/// Names a voter that is not among the sorted nodes `reached`; empty if there is none.
std::string missing_voter(const std::vector<restored_group>& groups,
                          const std::vector<raft::node_id>& reached);

/// The groups by each name that they may have in a backup, which may know one only by its id.
std::map<std::string, std::string> by_saved_name(const std::vector<std::string>& groups);
std::vector<std::string> names_in(const restore_plan& plan);
/// A name of the group that no later one can take.
std::string address_in(const restore_plan& plan, const std::string& group);
/// Moves these groups from the plan's `groups` to its `failed`.
void fail_groups(restore_plan& plan, std::map<std::string, std::string> causes);

struct placed_groups {
  std::vector<std::string> groups;    ///< by their names in the cluster
  std::vector<std::string> left_out;  ///< by their names in the backup
};
/// Matches the groups of a backup with those that the node registers. Fails with unknown_group,
/// naming all that have no place, unless those are optional and another one has a place.
raft::expected<placed_groups, error> place_groups(const std::vector<std::string>& saved,
                                                  const std::vector<std::string>& optional,
                                                  const node_status& now);

/// Checks that the groups include all or none of the shards of each of the cluster's apps, and that
/// the versions and the places of the handlers fit, and that kinds are the same in both.
/// `apps` and `level` are those of the backup's head. Error: refused.
error check_apps(const placement::directory& cluster, const std::vector<std::string>& saved,
                 const std::vector<codec::backup_app>& apps, std::uint32_t level = 0);

/// Empty if every node with the app supports this saved version, or if that is 0.
std::string objection_to_version(const placement::directory& cluster, const std::string& app,
                                 std::uint32_t version);

/// The cluster's apps that have another number of shards among the `saved` groups.
std::vector<codec::backup_app> apps_to_reshard(const placement::directory& cluster,
                                               const std::vector<std::string>& saved);
/// For each of the `apps` that has a shard among the groups, removes those and appends its own.
std::vector<std::string> with_shards_of(const std::vector<codec::backup_app>& apps,
                                        std::vector<std::string> groups);

/// The worker apps among `apps` that have a shard among `groups`.
std::vector<codec::backup_app> worker_apps_in(std::vector<codec::backup_app> apps,
                                              const std::vector<std::string>& groups);

bool has_majority_among(const std::vector<raft::node_id>& voters,
                        const std::vector<raft::node_id>& reached);

/// One of the group's voters: if possible `self`, and otherwise one of the sorted nodes `reached`.
raft::node_id restoring_node(const placement::group_record& group, raft::node_id self,
                             const std::vector<raft::node_id>& reached = {});

/// The groups that each node restores. A share that changes is restored again, so a group stays in
/// it even if it is removed. After a move, a kind's group fails there if the plan allows that.
/// Error: unknown_group.
using restore_shares = std::map<raft::node_id, std::vector<std::string>>;
raft::expected<restore_shares, error> share_out(const placement::directory& cluster,
                                                const restore_plan& plan, raft::node_id self);

/// On disk, as JSON in the folder `restore/` of the data directory.
std::string encode_plan(const restore_plan& plan);
/// Accepts only what encode_plan() wrote.
raft::expected<restore_plan, std::string> decode_plan(std::string_view record);

enum class restore_step : std::uint8_t { lead, stand_alone, take_state, bring_back, none };

restore_step step_of(const restored_group& wanted, const group_status& now);

/// For a kind's group, which is done without a minority of voters that are not among `reached`.
restore_step step_of(const restored_group& wanted, const group_status& now,
                     const std::vector<raft::node_id>& reached);

/// The voters that can still come back. An operator may have removed some from the group, and
/// placement replaces a minority that it finds to be lost.
std::vector<raft::node_id> remaining_voters(const restored_group& wanted,
                                            const raft::core_status& now,
                                            const placement::directory& cluster,
                                            std::uint64_t now_ms);

struct due_step {
  restore_step step = restore_step::none;
  group_status group;
  restored_group wanted;
};
/// The next steps of the groups that are furthest behind; empty if there are none, or while a group
/// is being loaded.
std::vector<due_step> next_steps(const restore_plan& plan, const node_status& now);
bool is_carried_out(const restore_plan& plan, const node_status& now);

/// Demotes every voter except this node, and closes the group.
codec::membership_request standing_alone(const group_status& now);
/// Promotes each former voter again, as soon as it has the state.
codec::membership_request bringing_back(const restored_group& wanted, const group_status& group,
                                        const node_status& now);
/// Likewise, but all that are `reached` in one change. Empty until they all have the state.
codec::membership_request bringing_back(const restored_group& wanted, const group_status& group,
                                        const node_status& now,
                                        const std::vector<raft::node_id>& reached);

}  // namespace troupe::groups
