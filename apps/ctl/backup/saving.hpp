// saving: writes the groups of a running cluster to one file, each as of one index. Independent of
// schedules and retention.
#pragma once

#include <string>
#include <vector>

#include "apps/ctl/backup/planning.hpp"
#include "apps/ctl/backup_report.hpp"

namespace troupe::apps {

struct wanted_backup {
  std::string file;
  backup_plan plan;
  /// An earlier backup of the same groups, or empty. Unchanged groups are copied from it.
  std::string earlier{};
  /// Fail instead of warning when no leader can report a group's commit index.
  bool needs_leaders = false;
};

struct saved_backup {
  std::vector<saved_group> groups;
  std::vector<std::string> incomplete{};  ///< the groups and kinds that may be missing writes
  std::vector<std::string> failed{};      ///< those of them that the file has no state of
};

/// Writes the file and prints a summary of its contents.
raft::expected<saved_backup, failure> save_backup(session& s, const wanted_backup& wanted);

}  // namespace troupe::apps
