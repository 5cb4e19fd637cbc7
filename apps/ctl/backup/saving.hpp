// saving: writes the groups of a running cluster to one file, each as of one index. Independent of
// schedules and retention.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "apps/ctl/backup/planning.hpp"
#include "apps/ctl/backup_report.hpp"

namespace troupe::apps {

constexpr std::string_view incomplete_code = "incomplete_backup";

struct wanted_backup {
  std::string file;
  backup_plan plan;
  /// An earlier backup of the same groups, or empty. Unchanged groups are copied from it.
  std::string earlier{};
};

struct saved_backup {
  std::vector<saved_group> groups;
  /// The command's result: a failure with incomplete_code if the file may be missing writes.
  outcome completeness{};
};

/// Writes the file and prints a summary of its contents. See backup_file::keep() for its name.
raft::expected<saved_backup, failure> save_backup(session& s, const wanted_backup& wanted);

}  // namespace troupe::apps
