// saving: groups of a running cluster, each at one index, into one file. Knows nothing of
// schedules, nor of which backups are kept.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "apps/ctl/backup/replicas.hpp"
#include "apps/ctl/backup_report.hpp"

namespace troupe::apps {

struct backup_plan {
  codec::backup_head head;
  std::map<std::string, planned_group> groups;  ///< those of the head, and empty ones
};

struct wanted_backup {
  std::string file;
  backup_plan plan;
  /// A backup of the same groups, or empty. Those that have not changed are copied from it.
  std::string earlier{};
  /// Fail, rather than warn, when no leader can say how far a group is committed.
  bool needs_leaders = false;
};

/// Of a backup that begins now. No `groups`: all.
raft::expected<backup_plan, failure> plan_backup(session& s,
                                                 const std::vector<std::string>& groups);
/// Writes the file and prints what it holds.
raft::expected<std::vector<saved_group>, failure> save_backup(session& s,
                                                              const wanted_backup& wanted);

}  // namespace troupe::apps
