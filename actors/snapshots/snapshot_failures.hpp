// snapshot_failures: logs why a snapshot was not exported, sent, received or installed. Independent
// of retries.
#pragma once

#include <string>

namespace troupe::actors {

/// Logs "`step` failed: `reason`" as a warning. Snapshots are retried every election timeout under
/// a new directory name and index, so a reason that differs from an earlier one only in its
/// numbers is logged once a minute for each step. Thread-safe.
void log_snapshot_failure(const std::string& step, const std::string& reason);

}  // namespace troupe::actors
