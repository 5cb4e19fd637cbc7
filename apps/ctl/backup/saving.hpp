// saving: has a node send a backup, continues on another if that one fails, and writes the file.
// Independent of schedules and retention.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "apps/ctl/backup_report.hpp"

namespace troupe::apps {

constexpr std::string_view incomplete_code = "incomplete_backup";

struct wanted_backup {
  std::string file;
  std::vector<std::string> groups;  ///< empty: all
  std::uint64_t made_ms = 0;        ///< since 1970
  /// An earlier backup, or empty. Unchanged groups are copied from it.
  std::string earlier{};
};

struct saved_backup {
  codec::backup_head head;
  std::vector<saved_group> groups;
  /// The command's result: a failure with incomplete_code if the file may be missing writes.
  outcome completeness{};
};

/// Writes the file and prints a summary of its contents. See backup_file::keep() for its name.
raft::expected<saved_backup, failure> save_backup(session& s, const wanted_backup& wanted);

}  // namespace troupe::apps
