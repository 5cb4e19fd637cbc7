// backup_contents: which groups a backup has and in which order, and which replica it reads when no
// leader knows what is committed. Pure: a node fills the inputs from its directory and its peers.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "backup/rules/job_report.hpp"
#include "codec/backup_format.hpp"

namespace troupe::groups {

/// The groups that are saved with one request.
inline constexpr std::size_t groups_per_batch = 256;

/// A group is read again from its start, on another node, if a part of it cannot be fetched.
inline constexpr int group_reads_max = 3;

/// Added to the name of a backup that may be missing writes, so that it replaces no complete one.
inline constexpr std::string_view incomplete_ending = ".incomplete";

inline constexpr std::string_view stale_directory_warning =
    "the directory has no majority, so the newest apps and groups of kinds may be missing";
inline constexpr std::string_view no_replica_warning = "no running node has any of its data";

/// How long a batch waits for the leaders of its groups. After one has waited in vain, the others
/// wait only for an election, or a lasting fault would cost the whole `timeout` for each.
std::chrono::milliseconds patience_for_batch(std::chrono::milliseconds timeout,
                                             const job_report& so_far);

struct backup_survey {
  std::vector<codec::backup_app> apps{};  ///< and kinds
  /// All but the shards of apps with several: fixed groups, only shards, and those of kinds.
  std::set<std::string> groups{};
  std::set<std::string> unregistered{};  ///< the groups, apps and kinds that no node runs
  std::uint32_t level = 0;               ///< the cluster's feature level
};

/// The backup_head::level of a cluster at this feature level.
constexpr std::uint32_t recorded_level(std::uint32_t level) {
  return level < codec::backup_level_min ? 0 : level;
}

/// Rejects the name of a single shard, which is consistent only with all others. Empty on success.
std::string check_whole_apps(const std::vector<std::string>& selection,
                             const std::vector<codec::backup_app>& apps);

/// The head of a backup of the groups, apps and kinds in `selection`, or of all if that is empty.
/// The caller adds its time, cluster and program. The error names what does not exist.
raft::expected<codec::backup_head, std::string> backup_contents(
    const backup_survey& survey, const std::vector<std::string>& selection);

struct seen_replica {
  std::uint64_t node = 0;
  std::uint64_t applied = 0;
  std::uint64_t last = 0;  ///< 0 if unknown
  /// Of a replica that runs, any entry may be a command.
  std::uint64_t last_command = 0;
  std::set<std::uint64_t> voters{};
  bool is_unregistered = false;
  bool is_wrong = false;     ///< it has diverged, or is in conflict with a peer
  bool is_disputed = false;  ///< the replicas differ, and no majority agrees
  bool is_impaired = false;  ///< any problem keeps it from applying entries
};

enum class group_presence : std::uint8_t {
  present,  ///< a replica has a state, or is about to have one
  absent,   ///< it has never taken a write, as while it is being introduced
  lost,     ///< no replica has a state, but it may have had one
};

/// `reaches_all` says whether every node that may hold the group has responded.
group_presence presence_of(const std::vector<seen_replica>& replicas, bool reaches_all);

struct backup_source {
  std::size_t replica = 0;  ///< its position
  std::string warning{};    ///< empty if it has every acknowledged write
};

/// The best of a group's `replicas`, of which there is at least one.
backup_source best_source(const std::vector<seen_replica>& replicas);

}  // namespace troupe::groups
