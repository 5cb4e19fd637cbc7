// saving: groups of a running cluster, each at one index, into one file. Knows nothing of
// schedules, nor of which backups are kept.
#pragma once

#include <string>
#include <vector>

#include "apps/ctl/backup_report.hpp"

namespace troupe::apps {

struct wanted_backup {
  std::string file;
  codec::backup_head head;
  /// A backup of the same groups, or empty. Those that have not changed are copied from it.
  std::string earlier{};
  /// Fail, rather than warn, when no leader can say how far a group is committed.
  bool needs_leaders = false;
};

/// Of a backup that begins now. No `groups`: all.
raft::expected<codec::backup_head, failure> backup_head_for(session& s,
                                                            const std::vector<std::string>& groups);
/// Writes the file and prints what it holds.
raft::expected<std::vector<saved_group>, failure> save_backup(session& s,
                                                              const wanted_backup& wanted);

}  // namespace troupe::apps
