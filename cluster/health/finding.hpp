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

inline constexpr auto finding_kinds = std::to_array<finding_kind>({
    {"endpoint", "endpoint", severity::critical},
    {"unresolved_name", "name"},
    {"not_examined", "not examined", severity::unknown},
    {"election", "election", severity::unknown, true},
    {"not_ready", "not ready", severity::critical},
    {"rejected", "refused", severity::critical},
    {"given_up", "refused", severity::critical},
    {"node_down", "member", severity::critical},
    {"member", "member"},
    {"link", "link", severity::warning, true},
    {"setting", "setting"},
    {"level_max", "setting", severity::warning, true},
    {"version", "version"},
    {"commit", "version", severity::warning, true},

    {"directory", "directory"},
    {"no_leader", "no leader", severity::critical},
    {"missing_replica", "replica"},
    {"move", "move"},
    {"placement", "placement"},
    {"zone", "zone"},
    {"zone_layout", "zone", severity::warning, true},
    {"unknown_replica", "unknown replica"},

    // The names of a replica's problems, and one for those that this release does not know.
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
    {"not_started", "not started", severity::critical},
    {"replica_fault", "replica fault", severity::critical},

    {"app_stopped", "app"},
    {"restore_unfinished", "app"},
    {"app_unavailable", "app"},
    {"no_worker", "worker", severity::critical},
    {"worker_hung", "worker"},
    {"held_work", "worker"},
    {"schema_conflict", "schema", severity::critical},
    {"undeclared_results", "schema"},
    {"dead_letters", "dead letters"},
    {"paused", "paused"},
    {"backlog", "queue"},
    {"effect_overdue", "effect"},
    {"effect_failing", "effect", severity::warning, true},
    {"workflow_stuck", "workflow"},
    {"workflow_waiting", "workflow"},
    {"workflow_version", "workflow"},
    {"channel_gap", "channel gap"},
    {"channel_stalled", "channel"},
    {"channels_frozen", "channel"},
    {"removal_unfinished", "channel"},

    {"clock", "clock"},
    {"disk", "disk"},
    {"group_growth", "disk"},
    {"cannot_write", "disk", severity::critical},
    {"no_space", "disk", severity::critical},
    {"descriptors", "descriptors"},
    {"connections", "connections"},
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
