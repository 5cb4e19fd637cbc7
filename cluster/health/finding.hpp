// finding: one fault of a cluster, and the kinds of faults. Independent of the rules.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/health/remedy.hpp"

namespace troupe::health {

/// In rising order.
enum class severity : std::uint8_t {
  warning,
  unknown,   ///< information is missing, so a fault may go unreported
  critical,  ///< a node or a replica is out of service; `troupectl status --check` fails
};

constexpr std::string_view name_of(severity level) {
  constexpr std::array<std::string_view, 3> names{"warning", "unknown", "critical"};
  return names.at(static_cast<std::size_t>(level));
}

struct finding_kind {
  std::string_view name;   ///< appears in JSON and as a metric label: never rename
  std::string_view topic;  ///< the coarser name that `troupectl doctor` prints: never rename
  severity level = severity::warning;
  bool is_notice = false;  ///< it changes no exit code
};

/// docs/reference/health.md is made from these rows. A comment says when the finding is reported.
inline constexpr auto finding_kinds = std::to_array<finding_kind>({
    /// An endpoint of `troupectl` does not respond.
    {"endpoint", "endpoint", severity::critical},
    /// An unresponsive member's host name does not resolve where `doctor` runs.
    {"unresolved_name", "name"},
    /// A node has not reported, and is not known to be down. This is a notice if the node is up and
    /// leads nothing.
    {"not_examined", "not examined", severity::unknown},
    /// A group has had no leader for under a second, or the directory's leader has not reported.
    {"election", "election", severity::unknown, true},
    /// A node gives a readiness reason.
    {"not_ready", "not ready", severity::critical},
    /// A node is rejected.
    {"rejected", "refused", severity::critical},
    /// A node runs although a rescue gave it up.
    {"given_up", "refused", severity::critical},
    /// A member is down.
    {"node_down", "member", severity::critical},
    /// A running member is unreachable for a leader, over 10,000 entries behind, missing from a
    /// group, or without placement not a voter.
    {"member", "member"},
    /// Two running nodes cannot reach each other.
    {"link", "link", severity::warning, true},
    /// A setting that must match differs.
    {"setting", "setting"},
    /// `--level-max` keeps the newest feature level off, or is below the current one.
    {"level_max", "setting", severity::warning, true},
    /// Nodes differ in release, processors, apps, or supported versions of an unpinned processor or
    /// app.
    {"version", "version"},
    /// Nodes run different builds of one version.
    {"commit", "version", severity::warning, true},

    /// The directory has no quorum.
    {"directory", "directory"},
    /// A group of an app or a kind has no leader. A group that is being created gets this once it
    /// has waited 10 s, or at once if it has no replica and most of its voters are down or cannot
    /// write.
    {"no_leader", "no leader", severity::critical},
    /// A group is missing a replica, and no repair is in progress.
    {"missing_replica", "replica"},
    /// A move is over 30 minutes old, or its target is down.
    {"move", "move"},
    /// Placement is paused, or no node can take a replica.
    {"placement", "placement"},
    /// One of three or more zones holds a majority of a group's voters, a replica is in a zone that
    /// its kind does not allow, or only some nodes have a zone.
    {"zone", "zone"},
    /// There are exactly two zones, or two names differ only in case.
    {"zone_layout", "zone", severity::warning, true},
    /// A node keeps a replica that the directory does not place there.
    {"unknown_replica", "unknown replica"},

    // The names of a replica's problems, which troupe/status.hpp describes.
    {"not_founded", "not_founded"},
    {"conflict", "conflict", severity::critical},
    {"diverged", "diverged", severity::critical},
    {"no_majority", "no_majority", severity::critical},
    {"replies_differ", "replies_differ"},
    {"suspended", "suspended", severity::critical},
    {"stuck", "stuck", severity::critical},
    {"unsupported_version", "unsupported_version", severity::critical},
    {"unregistered", "unregistered"},
    {"faulty_query", "faulty_query"},
    {"data_differs", "data_differs", severity::critical},
    {"out_of_memory", "out_of_memory", severity::critical},
    /// A node cannot start its replica of a kind's group: the factory throws or returns no
    /// processor, or the replica has waited for 10 s, as behind a factory that hangs.
    {"not_started", "not started", severity::critical},
    /// A replica has a problem that only a later release knows.
    {"replica_fault", "replica fault", severity::critical},

    /// An app is stopped.
    {"app_stopped", "app"},
    /// An app is partly restored.
    {"restore_unfinished", "app"},
    /// An app cannot accept calls, for example during a resharding, or because it has too many dead
    /// letters.
    {"app_unavailable", "app"},
    /// An app, or one of its types, has no worker of its active version, while work waits or for
    /// over 10 s.
    {"no_worker", "worker", severity::critical},
    /// A worker gets no work, because its event loop is blocked or its turns time out.
    {"worker_hung", "worker"},
    /// Work waits for a handler, field or workflow code that the active version lacks.
    {"held_work", "worker"},
    /// A program's schema conflicts with the stored one.
    {"schema_conflict", "schema", severity::critical},
    /// Results of effects wait for a schema.
    {"undeclared_results", "schema"},
    /// An app has dead letters.
    {"dead_letters", "dead letters"},
    /// An operator has paused an app, a type or an actor, or an actor has been paused by its shard
    /// or blocked by a handler that throws for over a minute.
    {"paused", "paused"},
    /// A message or timer is over a minute late, work waits that long for busy workers, or an
    /// effect or a worker's item has been pending or retried for 30 minutes.
    {"backlog", "queue"},
    /// An attempt still runs after its deadline.
    {"effect_overdue", "effect"},
    /// One of a shard's 16 oldest effects has needed over three attempts, or it or a worker's
    /// workflow step is being retried after 20 s.
    {"effect_failing", "effect", severity::warning, true},
    /// A run of a workflow is stuck; the remedy names a version whose worker is missing.
    {"workflow_stuck", "workflow"},
    /// A run's restart has waited for a child for over an hour; the finding names both.
    {"workflow_waiting", "workflow"},
    /// A node's `oldest_version` is above the version of an unfinished run.
    {"workflow_version", "workflow"},
    /// A shard or another group noticed lost or repeated messages, after a rollback, in the last 24
    /// hours.
    {"channel_gap", "channel gap"},
    /// A group has taken no messages from another for 30 s. There is one finding for each of up to
    /// 16 receivers. Its `group` is the sender that has waited longest, and its `groups` has the
    /// receiver in second place.
    {"channel_stalled", "channel"},
    /// An unfinished restore holds up a group's messages.
    {"channels_frozen", "channel"},
    /// A group has been closed for its removal for 10 s, and so neither sends nor receives
    /// messages.
    {"removal_unfinished", "channel"},

    /// Two clocks differ by over 1 s, allowing for round trips; or an app's time is over 10 s ahead
    /// of cluster time.
    {"clock", "clock"},
    /// Under 10% and under 10 GiB are free, or syncs average over 50 ms.
    {"disk", "disk"},
    /// A voter's disk is nearly full, so the groups that have grown most reject writes; it names
    /// them, the largest growth first.
    {"group_growth", "disk"},
    /// A node's disk is full or over its quota, or does not complete writes.
    {"cannot_write", "disk", severity::critical},
    /// An app or a kind rejects writes, because a majority of a group's voters has a full disk.
    {"no_space", "disk", severity::critical},
    /// The open file limit is below 4,096, or 80% used.
    {"descriptors", "descriptors"},
    /// 80% of the HTTP connection slots are used.
    {"connections", "connections"},
    /// A certificate expires within 30 days.
    {"certificate", "certificate"},
});

/// Null if there is none.
constexpr const finding_kind* find_kind(std::string_view name) {
  for (const auto& kind : finding_kinds) {
    if (kind.name == name) return &kind;
  }
  return nullptr;
}

/// A misspelled name does not compile.
consteval finding_kind kind_named(std::string_view name) {
  return *find_kind(name);
}

inline constexpr std::size_t listed_groups_max = 256;

struct finding {
  finding_kind kind;
  std::string evidence;
  health::remedy remedy;
  // What is affected. Of several nodes or groups, the first; `evidence` names more.
  raft::node_id node{};
  std::string group{};
  std::string app{};
  std::vector<std::string> groups{};  ///< if there are several: up to listed_groups_max
  std::string actor{};                ///< TYPE/KEY, if `evidence` names one of `app`
};

}  // namespace troupe::health
