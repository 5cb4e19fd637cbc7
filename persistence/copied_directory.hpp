// copied_directory: detects whether a data directory is a copy of the one that the node last ran
// on. Cannot determine the copy's age, and does not detect disk snapshots.
#pragma once

#include <set>
#include <string>

#include "persistence/status.hpp"
#include "raft/expected.hpp"
#include "raft/restored_state.hpp"

namespace troupe::persistence {

struct copied_logs {
  /// `put_back` at the host name and path where the original ran, `moved` elsewhere.
  raft::log_origin origin = raft::log_origin::own;
  std::set<raft::group_id> groups;  ///< whose logs may still be incomplete
  friend bool operator==(const copied_logs&, const copied_logs&) = default;
};

/// Call at startup, with the directory open. Returns `all` for a new copy, otherwise the groups
/// last recorded. Returns none if detection is impossible, or if an operator has created the file
/// `accept-copy`, which is then deleted.
raft::expected<copied_logs, status> find_copied_logs(const std::string& directory,
                                                     const std::set<raft::group_id>& all);

/// Durable when it returns.
status note_copied_logs(const std::string& directory, const copied_logs& logs);

}  // namespace troupe::persistence
