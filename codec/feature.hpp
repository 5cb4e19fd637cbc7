// feature: what each feature level (group_level.hpp) enables. Code asks for a feature by name and
// never compares level numbers, so this table is the only place that has them. Independent of how a
// group's level is raised.
#pragma once

#include <cstdint>

#include "codec/group_level.hpp"

namespace troupe::codec {

/// A feature's value is the level that enables it. Stored logs and older nodes depend on that, so
/// a released value never changes.
enum class feature : std::uint8_t {
  // ---- the engine -------------------------------------------------------------------------------
  /// A replica that may have lost entries asks the leader what is committed before it votes.
  commit_queries = 1,
  /// Address books carry the storage ID of each member.
  storage_ids = 1,
  /// A forwarded write carries its trace to the leader.
  forwarded_traces = 1,
  /// Log segments are salted, so that a command's bytes cannot pass for a log record.
  salted_segments = 1,
  /// A node whose data directory is a copy catches up before it votes.
  copy_checks = 1,
  /// The initial members of a new group are decided by an entry in the anchor group's log.
  founding_entries = 2,
  /// Control entries activate and pin processor versions, and skip commands.
  control_entries = 2,
  /// An operator can have a command applied without the handlers that hang in it.
  set_aside = 4,
  /// A `compare` entry makes all replicas hash their state at the same index.
  comparison_entries = 5,

  // ---- the cluster ------------------------------------------------------------------------------
  /// The directory places groups on nodes, and configuration entries carry its generations.
  placement = 2,
  /// Workers can register apps in the directory.
  worker_apps = 3,
};

constexpr group_level level_of(feature wanted) {
  return static_cast<group_level>(wanted);
}

constexpr bool supports(group_level level, feature wanted) {
  return level >= level_of(wanted);
}

}  // namespace troupe::codec
