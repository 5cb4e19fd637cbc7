// report: what the health rules know about a cluster: each node's report, and a summary of the
// directory. Plain data, independent of how it is collected. A value that was not collected keeps
// its default, which no rule takes for a fault.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "raft/configuration.hpp"
#include "raft/types.hpp"

namespace troupe::health {

using raft::node_id;
using node_set = std::set<node_id>;

// ---- one node ----------------------------------------------------------------------------------

/// A group_problem. The kind is text, because another node may know more kinds than this one.
struct replica_problem {
  std::string kind;
  std::string message;
  raft::log_index index{};
  raft::term term{};

  /// See troupe::impairs_replica().
  [[nodiscard]] bool impairs_replica() const {
    return kind != "replies_differ" && kind != "faulty_query" && kind != "data_differs";
  }
};

/// The problem of a kind's replica that its node should run but cannot start, as when the factory
/// fails. Only health reports have it, because there is no replica whose status could.
inline constexpr std::string_view start_problem = "not_started";

/// A member of a group, as the leader sees it.
struct member_progress {
  bool responds = true;
  raft::log_index match{};
};

struct replica_report {
  std::string app{};         ///< empty: the group is on every node
  bool is_available = true;  ///< false while it restarts
  /// It has no leader, but for no longer than an election takes, or because it is being removed.
  bool is_electing = false;
  node_id leader{};
  raft::term term{};
  raft::log_index commit{};
  raft::log_index applied{};
  raft::log_index last{};
  raft::configuration peers{};
  std::map<node_id, member_progress> progress{};  ///< only on the leader, which it includes
  std::uint32_t highest_version = 1;              ///< of the processor; 0: it only stores the log
  std::uint32_t pinned_version = 0;
  std::vector<replica_problem> problems{};

  [[nodiscard]] bool is_impaired() const {
    return std::ranges::any_of(problems, &replica_problem::impairs_replica);
  }
};

/// What needs attention in one replica's channel_status.
struct channel_report {
  bool is_frozen = false;
  bool has_recent_gap = false;
  std::uint64_t closing_ms = 0;  ///< for how long a removal has kept it closed
  // Of the channel that has made no progress for the longest time.
  std::uint64_t stalled_ms = 0;
  std::string receiver{};
  std::string why{};
  std::uint64_t queued = 0;
  friend bool operator==(const channel_report&, const channel_report&) = default;
};

/// A gap in a channel cannot be repaired, so it is reported for a limited time.
inline constexpr std::uint64_t gap_age_ms_max = 86'400'000;

/// A quota_status. A limit of 0 means none.
struct quota_report {
  std::uint64_t size = 0;
  std::uint64_t size_max = 0;
  bool is_size_exact = false;
  std::uint64_t write_rate = 0;
  std::uint64_t write_rate_max = 0;
  friend bool operator==(const quota_report&, const quota_report&) = default;
};

/// A groups::rejection.
struct rejection_report {
  node_id peer;
  std::string address;      ///< of the peer's process; may be empty
  bool is_by_peer = false;  ///< the peer rejects the reporting node, not the reverse
  std::string reason;
  std::string message;
};

struct pause_report {
  std::uint64_t count = 0;
  std::uint64_t since_ms = 0;  ///< of the longest pause
  std::string actor{};         ///< TYPE/KEY of the longest pause; may be empty
};
/// Starts the reason for a paused type, whose name follows. Alone, it stands for the whole app.
inline constexpr std::string_view paused_type_prefix = "type ";
/// Starts the reason for runs whose restart waits for a child. The error of one of them follows.
inline constexpr std::string_view waiting_restart_prefix = "restart ";

/// Times are cluster times, and 0 means none.
struct shard_report {
  bool is_leading = false;
  std::uint64_t position = 0;  ///< rises as the replica applies entries
  bool is_stopped = false;
  bool is_restore_unfinished = false;
  std::uint64_t cluster_time_ms = 0;
  std::uint64_t time_ms = 0;  ///< the shard's own time
  std::uint64_t oldest_message_ms = 0;
  std::uint64_t next_tick_ms = 0;
  std::uint64_t oldest_outgoing_ms = 0;
  std::uint64_t oldest_effect_ms = 0;
  std::uint64_t oldest_effect_attempts = 0;  ///< the most of any of the oldest few
  std::string oldest_effect_error{};
  std::uint64_t dead_letters = 0;
  std::uint64_t dead_letters_dropped = 0;
  bool are_dead_letters_full = false;  ///< so it rejects calls
  std::uint64_t undeclared_results = 0;
  std::uint64_t last_gap_ms = 0;
  std::uint32_t last_gap_from = 0;
  std::map<std::string, pause_report> pauses{};  ///< by reason; see paused_type_prefix
  std::uint64_t stuck_runs = 0;                  ///< of workflows
  std::uint32_t oldest_run_version = 0;          ///< of the unfinished runs; 0 if there is none
  std::uint32_t version = 0;                     ///< of the schema

  // Only from the leader of a worker app's shard; see durable::shard_turns.
  std::uint64_t workers = 0;
  std::uint64_t waiting_actors = 0;
  std::uint64_t waiting_ms = 0;
  std::uint64_t retried_ms = 0;
  std::string retried_actor{};  ///< TYPE/KEY
};

/// The attempts of one effect that still run on a node after their deadline.
struct overdue_report {
  std::string effect;
  node_id node;
  std::uint64_t count = 0;
  std::uint64_t longest_ms = 0;
};

struct app_report {
  std::string problem{};  ///< why it cannot accept calls on this node, apart from a stop
  bool has_schema_conflict = false;
  bool do_clocks_disagree = false;
  std::vector<overdue_report> overdue{};
  std::map<std::string, shard_report> shards{};  ///< by group
  std::uint32_t oldest_version = 0;              ///< that this node's program supports
};

/// A type that none of an app's running workers serves.
struct unserved_type {
  std::uint64_t unserved_ms = 0;
  std::uint64_t waiting = 0;  ///< actors or runs
};

/// About the shards of a worker app that the node leads; see durable::turns_report.
struct workers_report {
  std::uint32_t version = 0;      ///< the active one
  std::uint64_t unserved_ms = 0;  ///< the longest that one of them has had no worker
  std::uint64_t held_actors = 0;
  std::string held_actor{};                   ///< TYPE/KEY of one of them
  std::string held_for{};                     ///< what the active version lacks for it
  std::map<std::string, std::string> hung{};  ///< why each of these workers gets no work
  // The live run whose step has been retried for the longest time.
  std::uint64_t retried_ms = 0;
  std::string retried_run{};  ///< TYPE/KEY
  std::string retry_error{};
  /// The oldest version that has stuck runs, is not active and has no worker; 0 if there is none.
  std::uint32_t missing_version = 0;
  std::map<std::string, unserved_type> unserved_types{};
};

// The readiness reasons of a node that cannot write. No group's name has a space.
inline constexpr std::string_view disk_full_reason =
    "data directory: the disk is full or over its quota";
inline constexpr std::string_view disk_failing_reason = "data directory: writes do not complete";

/// 0 means unknown.
struct machine_report {
  std::uint64_t time_ms = 0;
  /// The collector's clock when it asked, and when it had the response.
  std::uint64_t asked_ms = 0;
  std::uint64_t answered_ms = 0;
  std::uint64_t disk_bytes = 0;
  std::uint64_t disk_free_bytes = 0;
  bool is_disk_full = false;  ///< or it has the disk_failing_reason
  std::uint64_t syncs = 0;
  std::uint64_t sync_total_ms = 0;
  std::uint64_t open_files = 0;
  std::uint64_t open_files_max = 0;
  std::uint64_t connections = 0;
  std::uint64_t connections_max = 0;
  std::uint64_t certificate_expiry_ms = 0;
};

struct node_report {
  node_id id;
  std::string version{};
  std::string commit{};
  std::map<node_id, std::string> addresses{};  ///< of the nodes that it knows, itself included
  std::map<node_id, bool> links{};             ///< whether its connection to each is up
  std::vector<std::string> not_ready{};        ///< the reasons of GET /health/ready
  std::map<std::string, replica_report> replicas{};      ///< by group, except the directory
  std::map<std::string, replica_report> unregistered{};  ///< stored, but without a processor
  bool has_directory_leader = false;                     ///< it knows one, or has only just lost it
  std::vector<std::string> unaccounted{};  ///< replicas that the directory does not place here
  std::vector<rejection_report> rejections{};
  std::uint32_t level = 0;                            ///< the highest feature level of its groups
  std::map<std::string, std::string> settings{};      ///< that must match on all nodes, by flag
  std::map<std::string, std::string> fingerprints{};  ///< of the secret ones
  std::map<std::string, app_report> apps{};           ///< that its program adds
  machine_report machine{};
  std::map<std::string, workers_report> workers{};  ///< by app
  /// The groups that it has stopped to save its disk for the others, and how much each has grown.
  std::map<std::string, std::uint64_t> stopped_growth{};
  std::map<std::string, channel_report> channels{};  ///< by group; only those that say something
  std::map<std::string, quota_report> quotas{};      ///< of the groups with a limit that it leads
};

// ---- the directory -----------------------------------------------------------------------------

struct placed_node {
  std::string zone{};
  bool is_registered = true;  ///< false: it was added, but has never run
  bool is_down = false;
  bool is_draining = false;
  bool is_lost = false;  ///< down for so long that its replicas are rebuilt elsewhere
  std::uint32_t weight = 1;
};

struct placed_app {
  std::vector<node_id> hosts{};  ///< the nodes whose programs add it
  std::uint32_t highest_version = 0;
  std::vector<node_id> blocked_by{};  ///< the nodes that keep that version from becoming active
  bool is_kind = false;
};

struct placed_group {
  std::string app{};
  std::vector<node_id> voters{};           ///< as desired
  std::vector<node_id> possible_voters{};  ///< those, and the voters before a move
  // From its leader, if that has reported to the planner.
  node_id leader{};
  raft::configuration peers{};
  std::vector<node_id> caught_up{};
  std::uint64_t bytes = 0;

  bool has_missing_replica = false;
  bool has_zone_majority = false;
  bool is_misplaced = false;
  bool is_moving = false;
  std::uint64_t move_age_ms = 0;
  std::vector<node_id> move_targets{};
  std::string_view move_reason{};   ///< see placement::move_reason
  std::vector<node_id> retiring{};  ///< former members that have yet to delete their replicas
};

/// A wait of the planner; see placement::wait_reason.
struct planner_wait {
  std::string group;
  std::string reason;
  std::string message;
  node_id node{};
};

struct placement_summary {
  node_id source{};  ///< the node whose replica of the directory this is
  bool is_current = true;
  bool is_enabled = false;
  bool is_paused = false;
  std::map<node_id, placed_node> nodes{};
  std::map<std::string, placed_app> apps{};
  std::map<std::string, placed_group> groups{};
  std::vector<planner_wait> waits{};
  std::uint32_t replicas = 0;  ///< per group, unless its kind has another number
};

// ---- the cluster -------------------------------------------------------------------------------

struct survey {
  /// Two processes may claim the same id, and they may belong to different clusters.
  std::vector<node_report> nodes{};
  std::map<node_id, std::string> missing{};      ///< why a node has no report
  std::optional<placement_summary> placement{};  ///< none without a directory

  // Only a client that contacts the nodes itself has these.
  std::vector<std::string> unanswered{};            ///< why, for each endpoint
  std::vector<std::string> unexamined{};            ///< requests that failed, and why
  std::map<std::string, std::string> unresolved{};  ///< hosts of members, and why
  std::map<std::string, std::string> denied{};      ///< endpoints that reject its token, and why
};

}  // namespace troupe::health
