// hashes: whether nodes hold what a backup holds. Knows nothing of files, nor of how data get to
// the nodes.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "apps/ctl/backup_report.hpp"

namespace troupe::apps {

/// Index, term and hash of the group. The node reads all of it for that, maybe after another
/// group, so the time that it gets grows with the size of the whole backup.
raft::expected<nlohmann::json, failure> content_at(const session& s, const std::string& endpoint,
                                                   const std::string& group,
                                                   std::uint64_t backup_bytes);

struct completed_restore {
  std::string backup;    ///< names it
  std::string endpoint;  ///< of the node that carried it out
  std::vector<saved_group> groups;
  std::uint64_t backup_bytes = 0;
  bool may_differ_in_groups = false;  ///< that node may have left groups out, or named them
};

struct restore_check {
  outcome verified;                   ///< a failure says what to do
  std::vector<std::string> left_out;  ///< groups that were not restored
  std::vector<std::string> written;   ///< groups that have changed since they were restored
};

/// Compares each group at each endpoint, and warns of each that differs or cannot be read. A
/// replica is right if it has the backup's hash; or if the restoring node found that hash at the
/// restored index, the replica is past that index, and no replica at its index has another hash.
/// `log_in` is called after a node has refused to answer.
restore_check verify_restored(const session& s, completed_restore restore,
                              const std::function<void()>& log_in);

}  // namespace troupe::apps
