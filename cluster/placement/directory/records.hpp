// records: the state of the directory: which nodes, apps and groups exist, and where each group
// should be. Only apply.hpp changes it. Independent of storage, encoding and clocks.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "codec/generation.hpp"
#include "codec/group_name.hpp"
#include "codec/kind_layout.hpp"
#include "raft/configuration.hpp"
#include "raft/types.hpp"
#include "raft/vote_guard.hpp"
#include "troupe/quota.hpp"

namespace troupe::placement {

using raft::group_id;
using raft::node_id;

/// Sorted and free of duplicates, like the lists of raft::configuration.
using node_list = std::vector<node_id>;

inline constexpr std::size_t nodes_max = 25;
inline constexpr std::size_t groups_max = 10'000;
/// From feature level 7: 50,000 groups of kinds, and room for the others.
inline constexpr std::size_t many_groups_max = 55'000;
inline constexpr std::size_t shards_max = 256;
inline constexpr std::size_t pinned_promotions_max = 4'096;  ///< they share one row
inline constexpr std::size_t worker_apps_max = 100;
inline constexpr std::size_t worker_shards_max = 4'096;  ///< of all worker apps together

/// In `supported` of a node whose program runs worker apps. No app or processor has such a name.
inline constexpr const char* worker_host_name = "#workers";

using codec::directory_group;
using codec::generation;
using codec::kind_layout;

/// Both ends are included.
struct version_range {
  std::uint32_t first = 0;
  std::uint32_t last = 0;
  friend bool operator==(const version_range&, const version_range&) = default;
};

/// What a node declares about itself.
struct node_description {
  std::uint64_t storage_id = 0;
  std::string zone;
  std::uint32_t weight = 1;
  std::map<std::string, version_range> supported;  ///< apps and processors, by name
  /// Of the apps in `supported`; 0 for a kind. A name that is missing here is a plain processor.
  std::map<std::string, std::uint32_t> shard_counts{};
  friend bool operator==(const node_description&, const node_description&) = default;
};

/// The moves in progress that count against one node; see move_limits.hpp.
struct move_counts {
  std::uint32_t repairs = 0;
  std::uint32_t balancing = 0;
  friend bool operator==(const move_counts&, const move_counts&) = default;
};

/// A family of placed groups that run the same code. An app has a fixed number of them, its shards.
/// A kind has none at first, and gets one with each create_group.
struct app_record {
  std::string name;
  std::uint32_t shard_count = 1;  ///< 0 for a kind
  std::uint32_t active_version = 0;
  /// Of a worker app: the id that its first shard was created with. Zero for an app of a program.
  std::uint64_t registration = 0;

  [[nodiscard]] bool has_workers() const { return registration != 0; }
  [[nodiscard]] bool is_kind() const { return shard_count == 0; }
  friend bool operator==(const app_record&, const app_record&) = default;
};

struct node_record {
  node_id id;
  node_description description;
  std::optional<std::uint64_t> down_since_ms;
  bool is_draining = false;
  move_counts moves;  ///< always the sum over the groups' `move`

  [[nodiscard]] bool is_down() const { return down_since_ms.has_value(); }
  /// The operator does not expect it back.
  [[nodiscard]] bool is_given_up() const { return is_down() && is_draining; }
  /// False for a placeholder: a member of the cluster that has not described itself yet.
  [[nodiscard]] bool has_registered() const { return description.storage_id != 0; }
  [[nodiscard]] bool supports(const std::string& app, std::uint32_t version) const;
  /// Whether its program runs the app, in any version.
  [[nodiscard]] bool has_app(const app_record& app) const;
  /// Whether it also supports the active version, and declares no other shard count.
  [[nodiscard]] bool can_host(const app_record& app) const;
  friend bool operator==(const node_record&, const node_record&) = default;
};

enum class move_reason : std::uint8_t {
  node_lost,
  node_draining,
  requested,    ///< by an operator
  voter_count,  ///< the group should have another number of voters, or a shard has learners
  zone_spread,
  load,
  missing_voter,  ///< the group has fewer than three voters
  misplaced,      ///< a replica is where the layout of its kind allows none
};

struct move_record {
  move_reason reason = move_reason::requested;
  node_list nodes;  ///< those that the move counts against
  std::uint64_t started_ms = 0;
  friend bool operator==(const move_record&, const move_record&) = default;
};

struct deletion_order {
  placement::generation generation;
  /// A committed entry of the group's log, from which on the node is no member.
  raft::log_position converged;
  friend bool operator==(const deletion_order&, const deletion_order&) = default;
};

struct group_record {
  group_id id;
  std::string name;
  std::string app;  ///< or kind; empty: not a shard, so the group is on every node
  /// The initial configuration; empty if the group is older than the directory. Each node has the
  /// storage ID of its first disk, or one that matches no disk once that is gone.
  std::map<node_id, std::uint64_t> initial_voters;
  std::map<node_id, std::uint64_t> initial_learners;

  raft::configuration desired;       ///< never joint
  placement::generation generation;  ///< of `desired`
  bool is_converged = false;         ///< the leader has reported reaching `generation`
  node_list settled_voters;          ///< as last converged; a cancelled move returns to them
  node_list possible_voters;         ///< those, and every voter that was desired since
  std::optional<move_record> move;
  std::optional<std::uint64_t> balanced_at_ms;  ///< the start of its cooldown

  /// No longer desired, but possibly still members. They keep their replicas.
  node_list leaving;
  /// No longer members. The group is not placed on them until they confirm the deletion.
  std::map<node_id, deletion_order> retiring;
  /// Of a kind's group: the directory's term when it was created. Zero if it was adopted.
  raft::term created_in{};
  /// Of a shard, from feature level 7: a committed entry of its log. Every later leader has that
  /// entry, so an empty replica supports no candidate without it. Zero until a leader reports one.
  raft::log_position started{};
  /// From feature level 8, until it has started: a rescue or a restore has created it.
  bool replaces_lost = false;
  /// Of a kind's group, from feature level 8: directory::last_removal() when it was created. A
  /// message that was sent before that removal may be meant for an earlier group of this name.
  std::uint64_t removal_before = 0;

  /// Whether the directory places it. That includes the groups of kinds.
  [[nodiscard]] bool is_placed() const { return !app.empty(); }
  [[nodiscard]] bool has_started() const { return !started.index.is_none(); }
  /// Whether the node is, or may still be, a member.
  [[nodiscard]] bool counts_on(node_id node) const;
  friend bool operator==(const group_record&, const group_record&) = default;
};

/// A kind's group that is removed, but may still have a quorum among nodes that have not heard of
/// that. Its name stays reserved, or those nodes could serve it beside its successor.
struct closing_record {
  std::string name;
  node_list awaited;            ///< possible voters that have not confirmed the deletion
  std::uint32_t tolerated = 0;  ///< the record ends when only so many are left: a minority
  friend bool operator==(const closing_record&, const closing_record&) = default;
};

/// The values are stored: never renumber them.
enum class resharding_phase : std::uint8_t {
  building,    ///< nodes freeze the app's shards, and build the new ones from them
  done,        ///< the new shards have replaced the old ones
  cancelling,  ///< the old shards stay, but may still be frozen
  cancelled,
};

struct planned_shard {
  group_id id;
  raft::configuration peers;  ///< each member builds the shard's first state
  std::uint64_t hash = 0;     ///< of that state; 0 until a member has reported it
  friend bool operator==(const planned_shard&, const planned_shard&) = default;
};

inline constexpr std::size_t resharding_reason_bytes_max = 1024;

/// The last attempt to change an app's shard count; see docs/internals/backup.md#resharding.
struct resharding_record {
  std::uint64_t number = 0;  ///< rises with each attempt; the old shards are frozen with it
  resharding_phase phase = resharding_phase::building;
  std::vector<planned_shard> shards{};
  std::map<node_id, std::uint64_t> storage_ids{};  ///< of all nodes, when it began
  node_list awaited{};                             ///< members that have not built their shards
  std::string reason{};                            ///< why it was cancelled

  [[nodiscard]] bool is_in_progress() const {
    return phase == resharding_phase::building || phase == resharding_phase::cancelling;
  }
  friend bool operator==(const resharding_record&, const resharding_record&) = default;
};

/// Where the groups go. The values are stored: never renumber them.
enum class placement_mode : std::uint8_t {
  every_node,  ///< an operator gives each node its role, and no replica moves by itself
  running,
  paused,  ///< moves in progress finish, and only an operator starts new ones
};

/// What a node is to be in a group that is on every node. The values are stored.
enum class member_role : std::uint8_t {
  none,
  learner,
  joining,  ///< a learner that the planner promotes once it has caught up; a voter stays one
  voter,
  lost,  ///< like `none`, and its record ends at once, because a rescue has given the node up
};
using role_map = std::map<node_id, member_role>;

struct promotion {
  group_id group;  ///< none: in every group
  node_id node;
  friend bool operator==(const promotion&, const promotion&) = default;
};

/// The parts of an operator's changes that no group's desired members show.
struct pending_roles {
  std::vector<promotion> promotions{};  ///< of the nodes that are `joining`
  /// The generation whose change of voters stays joint until the operator ends that, and its
  /// group. None: all fixed groups.
  generation joint{};
  group_id joint_group{};
  friend bool operator==(const pending_roles&, const pending_roles&) = default;
};

/// The groups whose members a restore changes by itself. Placement treats them as if it were
/// paused.
struct group_hold {
  node_id node;                    ///< that runs the restore
  std::vector<group_id> groups{};  ///< sorted; empty once the hold has ended
  std::uint64_t number = 0;        ///< each restore takes the next one

  /// Whether another restore has begun since `other` chose its number.
  [[nodiscard]] bool supersedes(const group_hold& other) const {
    return number > other.number || (number == other.number && node != other.node);
  }
  friend bool operator==(const group_hold&, const group_hold&) = default;
};

/// What an operator has paused in all tenants of an app.
struct pause_record {
  /// Since when, in milliseconds since 1970. The empty type is the whole app.
  std::map<std::string, std::uint64_t> types{};
  friend bool operator==(const pause_record&, const pause_record&) = default;
};

/// docs/internals/membership.md has a table of how they differ.
enum class group_class : std::uint8_t { fixed, app_shard, worker_shard, of_kind };

struct directory {
  placement_mode mode = placement_mode::every_node;
  std::uint32_t replicas = 3;  ///< voters per shard
  std::uint64_t repair_after_ms = 300'000;
  std::optional<std::uint64_t> load_moved_at_ms;  ///< when a move for load last converged
  std::optional<std::uint64_t> grown_at_ms;  ///< when a node last joined, or placement was enabled

  std::map<node_id, node_record> nodes;
  std::map<std::string, app_record> apps;
  std::map<group_id, group_record> groups;
  std::map<std::string, group_id> group_ids;  ///< `groups` by name
  std::map<group_id, generation> removed;     ///< tombstones; these ids are never used again
  /// By app; from feature level 5. A worker app that a restore has created starts with a cancelled
  /// attempt of number 0, because it may have been resharded in its former cluster.
  std::map<std::string, resharding_record> reshardings{};
  std::map<group_id, closing_record> closing{};
  std::map<std::string, group_id> closing_ids{};  ///< `closing` by name
  /// The latest removal of a kind's group in each era; see era_of(). These take the place of
  /// tombstones, which would grow with every group that ever existed.
  std::map<std::uint64_t, generation> last_removals{};
  /// With placement_mode::every_node: the members of each group, unless an operator has changed
  /// that group alone. Otherwise empty.
  raft::configuration members{};
  /// With placement_mode::every_node, once the directory has taken over; see `take_over`.
  std::optional<pending_roles> roles{};
  /// From feature level 7. It ends with its node's disk, and when an operator resumes placement.
  group_hold hold{};
  /// By kind; from feature level 7. Only those that restrict something.
  std::map<std::string, kind_layout> layouts{};
  /// From feature level 8. Only those that set a limit; a group's may be quota::unlimited.
  std::map<std::string, quota> kind_quotas{};
  std::map<group_id, quota> group_quotas{};
  /// By app with tenants; from feature level 8. Only those that have a pause.
  std::map<std::string, pause_record> app_pauses{};

  [[nodiscard]] bool has_members() const { return !members.voters.empty(); }
  /// False only before `take_over`: the records of fixed groups then merely describe them.
  [[nodiscard]] bool decides_members() const {
    return mode != placement_mode::every_node || roles.has_value();
  }
  /// Whether the group's leader has yet to report that it has reached the operator's roles.
  [[nodiscard]] bool is_following(const group_record& group) const {
    return has_members() && (group.is_placed() || roles) && !group.is_converged;
  }
  /// Whether the group's leader must use a joint configuration, and not leave it.
  [[nodiscard]] bool stays_joint(const group_record& group) const;
  /// In `group`, or in the cluster if that is null.
  [[nodiscard]] member_role role_of(node_id node, const group_record* group) const;
  /// Whether the node's program has the group's processor.
  [[nodiscard]] bool runs(const node_record& node, const group_record& group) const;
  /// Whether a node that stays has it. Any other group follows only when its processor returns.
  [[nodiscard]] bool is_run(const group_record& group) const;
  /// With `roles`: whether a group that is run may still have the node, which is leaving.
  [[nodiscard]] bool awaits_leaving(node_id node) const;
  [[nodiscard]] bool is_held(group_id group) const;
  /// Not once the node of the hold is lost: its replicas must be repaired before it can be removed.
  [[nodiscard]] bool must_stay(group_id group, std::uint64_t now_ms) const;
  [[nodiscard]] bool is_kind(const std::string& name) const;
  [[nodiscard]] kind_layout layout_of(const std::string& kind) const;
  /// The voters that each group of the app or kind should have.
  [[nodiscard]] std::uint32_t replicas_of(const std::string& app) const;
  /// Whether the layout of the kind forbids a replica on `node` beside those on `voters`, which may
  /// include it. Always false for an app.
  [[nodiscard]] bool is_misplaced(const std::string& app, node_id node,
                                  std::span<const node_id> voters = {}) const;
  [[nodiscard]] group_class class_of(const group_record& group) const;
  /// When the group was removed, or a later time. None if it exists, or if this directory is too
  /// old to tell. Of a kind's group, `seen` is any generation in which it existed.
  [[nodiscard]] std::optional<generation> removal_of(group_id group,
                                                     std::optional<generation> seen) const;
  /// The index of the latest of `last_removals`, or 0. A rescue makes the index leap, so a later
  /// removal also exceeds those that the rescue has lost.
  [[nodiscard]] std::uint64_t last_removal() const;
  [[nodiscard]] bool is_lost(const node_record& node, std::uint64_t now_ms) const;
  [[nodiscard]] bool is_resharding(const std::string& app) const;
  [[nodiscard]] std::size_t down_count() const;
  /// The configuration with these voters and the learners that the group needs.
  [[nodiscard]] raft::configuration placement_of(const group_record& group, node_list voters) const;
  friend bool operator==(const directory&, const directory&) = default;
};

/// `peers` with these roles.
raft::configuration with_roles(raft::configuration peers, const role_map& roles);

/// Changes with each rescue of the directory. A rescue may lose entries, so a later generation
/// implies knowledge of an earlier one only within an era.
std::uint64_t era_of(raft::term term);

/// Whether `span_ms` have passed since `since_ms`. False if the time went backwards.
constexpr bool has_passed(std::uint64_t span_ms, std::uint64_t since_ms, std::uint64_t now_ms) {
  return now_ms >= since_ms && now_ms - since_ms >= span_ms;
}

/// How many replicas of one group these nodes can hold, if `layout` applies to it.
std::size_t capacity_for(const kind_layout& layout, const directory& state, const node_list& nodes);

bool has(std::span<const node_id> nodes, node_id node);
node_list with(node_list nodes, node_id node);
node_list without(node_list nodes, node_id node);

/// The record with this key, or null.
template <class Map>
auto* lookup(Map& records, const typename Map::key_type& key) {
  const auto found = records.find(key);
  return found == records.end() ? nullptr : &found->second;
}

}  // namespace troupe::placement
