// status: what node::status() and node::content() report. Independent of how it is collected.
//
// Value types from troupe::raft that appear here, besides those listed in processor.hpp:
//   role              follower, pre_candidate, candidate or leader
//   core_status       a replica's Raft state: `soft.role`, `soft.term`, `soft.leader`, the indexes
//                     `commit`, `applied`, `first` and `last`, `peers`, and on a leader `progress`
//   configuration     `peers`: the node IDs of `voters` and `learners`, and is_joint()
//   progress_status   one member in `progress`: its `id`, and `match`, the last entry that it has
//   group_id          a group's number; read it with value()
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "codec/group_level.hpp"
#include "raft/expected.hpp"
#include "raft/status.hpp"
#include "raft/types.hpp"
#include "troupe/error.hpp"
#include "troupe/quota.hpp"

namespace troupe {

enum class problem_kind : std::uint8_t {
  not_founded,          ///< a new group waits until every node has its processor
  conflict,             ///< a peer contradicted this replica's log; the replica has stopped
  diverged,             ///< this replica's data differs from the majority's; it will be rebuilt
  no_majority,          ///< replicas differ and no majority agrees; the group has stopped
  replies_differ,       ///< replicas store the same data but return different responses
  suspended,            ///< applying the entry at `index` crashed the process repeatedly, or hung
  stuck,                ///< the processor does not return or reply
  unsupported_version,  ///< the processor does not support the group's active version
  unregistered,         ///< the node stores the group, but the program has no processor for it
  faulty_query,         ///< an actor's query crashed or hung, so the node rejects its queries
  data_differs,         ///< from a node of 0.6.0: like no_majority, but the replica keeps serving
  out_of_memory,        ///< the command at `index` keeps running out of memory or open files
};

/// In the order of problem_kind. They appear in JSON and as metric labels: never rename.
inline constexpr std::array<std::string_view, 12> problem_names{
    "not_founded",    "conflict",     "diverged",     "no_majority",
    "replies_differ", "suspended",    "stuck",        "unsupported_version",
    "unregistered",   "faulty_query", "data_differs", "out_of_memory"};

constexpr std::string_view name_of(problem_kind kind) {
  return problem_names.at(static_cast<std::size_t>(kind));
}

/// A fault of one replica that an operator should know about.
struct group_problem {
  problem_kind kind = problem_kind::conflict;
  std::string message;      ///< the condition and the fix, without the group's name
  raft::log_index index{};  ///< of the entry concerned; none if there is no such entry
  raft::term term{};        ///< of that entry, if known
  friend bool operator==(const group_problem&, const group_problem&) = default;
};

/// Processor versions of a group.
struct group_versions {
  std::uint32_t active = 1;   ///< commands are applied with this one
  std::uint32_t lowest = 1;   ///< that this node's processor supports
  std::uint32_t highest = 1;  ///< that this node's processor supports
  std::uint32_t pinned = 0;   ///< no version above it becomes active; 0: not pinned
};

/// A channel whose receiver takes none of the messages that wait for it.
struct stalled_channel {
  std::string receiver;
  std::chrono::milliseconds stalled_for{};  ///< as far as the current leader has seen
  std::string why;                          ///< the error of the last attempt
  std::uint64_t queued = 0;                 ///< messages, at the last attempt
  friend bool operator==(const stalled_channel&, const stalled_channel&) = default;
};

/// The messages between a group and others; see state_batch::send().
struct channel_status {
  std::uint64_t channels = 0;  ///< one for each receiver, and one for each sender
  std::uint64_t queued = 0;    ///< messages that are sent, but not yet known to be received
  std::uint64_t queued_bytes = 0;
  std::uint64_t gaps = 0;             ///< how often messages to this group were found to be lost
  std::uint64_t dropped_returns = 0;  ///< returned messages that its processor has rejected
  bool is_frozen = false;             ///< by a restore
  bool is_closing = false;            ///< by a removal
  /// Since this replica has found `is_closing` set.
  std::chrono::milliseconds closing_for{};
  /// Since `gaps` has last risen on this replica; none if it has not since the replica started.
  std::optional<std::chrono::milliseconds> since_last_gap{};

  // Only the leader sets the next two fields.

  /// The channels whose last attempt has failed.
  std::uint64_t stalled_count = 0;
  /// Up to 8 of those, the oldest first.
  std::vector<stalled_channel> stalled{};
  friend bool operator==(const channel_status&, const channel_status&) = default;
};

/// One group, as its replica on this node sees it.
struct group_status {
  struct queue_fill {
    const char* queue = "";  ///< its kind; ends in _bytes if it counts bytes
    std::uint64_t used = 0;
    std::uint64_t limit = 0;
  };

  std::string name;
  raft::core_status core;      ///< the role, leader, indexes and members
  std::string leader_address;  ///< host:port of the leader's peer address; empty when unknown
  std::uint64_t pending_proposals = 0;
  /// The longest time that the processor took for a batch of entries in the last 10 s.
  std::chrono::nanoseconds apply_longest{};
  bool available = true;  ///< false while the group's actor is being restarted
  codec::group_level level = codec::group_level::level_0;  ///< its feature level
  std::uint64_t pending_proposals_max = 0;
  std::chrono::nanoseconds leaderless{};  ///< for how long no leader has been known here
  bool replicas_differ = false;           ///< another node holds other data at the same entry
  std::vector<queue_fill> queues{};       ///< that its requests pass
  std::vector<group_problem> problems{};
  group_versions versions{};
  std::uint64_t processor_exceptions = 0;  ///< thrown by apply, queries and hooks since the start
  raft::group_id id{};
  std::string app{};        ///< of a shard, or the kind; empty for a group that is on every node
  bool is_of_kind = false;  ///< `app` is a kind
  quota_status quota{};     ///< of a kind's group
  channel_status channels{};
};

/// A replica of a shard that the directory does not place on this node. It is kept until the
/// directory orders its deletion.
struct unaccounted_replica {
  std::string name;
  raft::group_id id;
  std::string app;
  std::uint32_t shard_count = 1;
  bool is_group_known = false;  ///< the directory has the group, but on other nodes
};

/// A group that is on this node's disk although the program registers no processor for it.
struct unregistered_group {
  group_status stored;  ///< not available; has one problem, of kind unregistered
  raft::group_id id;
  raft::log_index last_command;  ///< in the log but not applied here; none if there is none
};

/// The hash of a replica's state. Replicas at the same index have the same hash.
struct group_content {
  raft::log_index index;
  raft::term term;
  std::uint64_t hash = 0;
};
using content_result = raft::expected<group_content, error>;

/// A member of the cluster.
struct node_address {
  raft::node_id id;
  std::string peer_address;  ///< host:port for peers and native clients
};

/// How long one stage of a write takes.
struct stage_latencies {
  struct histogram {
    /// The buckets' inclusive upper bounds.
    static constexpr auto bounds = [] {
      using namespace std::chrono_literals;
      return std::array<std::chrono::microseconds, 17>{20us,  50us,  100us, 200us, 500us, 1ms,
                                                       2ms,   5ms,   10ms,  20ms,  50ms,  100ms,
                                                       200ms, 500ms, 1s,    2s,    5s};
    }();

    std::array<std::uint64_t, bounds.size() + 1> counts{};  ///< the last is for longer times
    std::chrono::nanoseconds sum{};
  };

  const char* stage = "";
  histogram took;
};

/// A node and its groups.
struct node_status {
  raft::node_id id;
  std::string cluster;
  std::uint64_t incarnation = 0;
  std::vector<node_address> members;  ///< as configured, sorted by id, this node included
  std::vector<group_status> groups;   ///< sorted by name
  std::vector<stage_latencies> write_stages;
  std::uint64_t made_way = 0;  ///< leaderships given up because the disk stalled
  std::vector<group_status::queue_fill> queues{};  ///< beside those of the groups
  std::vector<unregistered_group> unregistered{};  ///< sorted by name; not among `groups`
  std::vector<unaccounted_replica> unaccounted{};  ///< sorted by id
  std::vector<raft::node_id> unreachable{};        ///< the members that it has no connection to
  /// By kind: the replicas whose factory fails.
  std::map<std::string, std::uint64_t> not_started{};
};

}  // namespace troupe
