// log_retention: how much of its log a replica keeps. A pure function, independent of roles, links,
// clocks and actors; log_compaction.hpp gathers its inputs.
//
// A log that exceeds its limits is compacted, except for the entries that another member is
// missing. These are kept while they are cheaper to send than a snapshot. So a node that misses 70
// MB of writes to a state of 1 GB receives those 70 MB, and one that is lost does not keep the logs
// long. The recipient of a snapshot has no such bound: without the entries that follow it, the next
// snapshot would be just as late. A change of leader during that time can cost another snapshot.
// The node's limit and a full disk override both.
//
// Bounds:
// - A group's log: --log-entries-max, where each command of a bundle counts, and --log-mib-max. It
//   is compacted to `entries_kept`, or to half the size if that is less.
// - What is kept for a member: the state's size or --log-mib-max, whichever is more, plus
//   --log-mib-max. Beyond it the member gets a snapshot.
// - A node's logs: --node-log-mib-max. Beyond it, each log above half of that limit, divided among
//   the replicas, is compacted. Logs that are kept for members may take the other half, and members
//   that are receiving data come before absent ones.
// - On a disk that is almost full, only `streamed_bytes_max` are kept.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "raft/types.hpp"

namespace troupe::groups {

/// A full disk does not shorten a log below this: followers would need snapshots for no gain.
inline constexpr std::uint64_t small_log_bytes = 256U << 10U;
/// How far behind a healthy follower can be, because so much may be in flight to it.
inline constexpr std::uint64_t streamed_bytes_max = 32U << 20U;
/// A log's *weight* is what it counts towards the node's limit: its bytes, but at least this many
/// for each entry or bundle. So that limit also bounds the memory for their positions, 24 bytes
/// each.
inline constexpr std::uint64_t entry_weight_min = 128;

/// Why a member is missing entries, by increasing claim on the node's limit.
enum class lag_cause : std::uint8_t {
  absent,     ///< it is disconnected, or does not accept entries
  streaming,  ///< the leader is sending it entries
  transfer,   ///< it is receiving a snapshot, or has not caught up since
};

struct member_lag {
  raft::node_id id;
  raft::log_index holds;  ///< it needs the entries after this one
  lag_cause cause = lag_cause::absent;
};

struct retention_limits {
  std::uint64_t entries_max = 0;
  std::uint64_t bytes_max = 0;
  std::uint64_t entries_kept = 0;
  std::uint64_t node_bytes_max = 0;
  std::uint64_t disk_bytes_max = UINT64_MAX;  ///< actors::disk_room::log_bytes_max()
};

struct replica_log {
  raft::log_index first;
  raft::log_index applied;  ///< not less than `first`
  std::uint64_t bytes = 0;
  std::uint64_t weight = 0;
  std::optional<std::uint64_t> state_bytes{};  ///< empty until it has been measured
};

/// The logs of the node's replicas.
struct node_logs {
  std::uint64_t replicas = 1;
  std::uint64_t bytes = 0;
  std::uint64_t weight = 0;
  /// Of the other replicas' logs that are kept for a member, and for one that is not absent.
  std::uint64_t others_kept_weight = 0;
  std::uint64_t others_transfer_weight = 0;
};

struct retention {
  std::optional<raft::log_index> compact_to{};
  std::optional<lag_cause> kept_for{};  ///< the strongest claim, if any keeps the log long
};

/// Whether the log exceeds a limit. If not, retention_of() keeps all of it.
[[nodiscard]] bool is_long(const replica_log& log, const node_logs& node,
                           const retention_limits& limits);
[[nodiscard]] retention retention_of(const replica_log& log, const std::vector<member_lag>& members,
                                     const node_logs& node, const retention_limits& limits);

}  // namespace troupe::groups
