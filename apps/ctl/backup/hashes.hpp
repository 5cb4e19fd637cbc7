// hashes: checks that the nodes hold the same data as a backup. Independent of files and of how the
// data reaches the nodes.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "apps/ctl/backup_report.hpp"

namespace troupe::apps {

struct completed_restore {
  std::string backup;    ///< the backup's ID
  std::string endpoint;  ///< of the node that ran the restore
  std::vector<saved_group> groups;
  std::uint64_t backup_bytes = 0;
  bool may_differ_in_groups = false;  ///< that node may have skipped or renamed groups
};

struct restore_check {
  outcome verified;                   ///< a failure includes the fix
  std::vector<std::string> left_out;  ///< groups that were not restored
  std::vector<std::string> written;   ///< groups that have changed since they were restored
  /// Of the apps whose shard count the restore changed, in place of their saved shards.
  std::vector<saved_group> new_shards;
  bool has_kept_accounts = false;  ///< so their group cannot have the backup's hash
  // Of kinds.
  std::map<std::string, std::string> failed;  ///< with their causes; they are `left_out` too
  std::set<std::string> warned;               ///< a voter of theirs was down
};

/// Whether one of the groups belongs to the same app as `group`.
bool has_shard_of(const std::vector<saved_group>& groups, std::string_view group);

/// Compares each group at each endpoint, and warns of each that differs or cannot be read. A
/// replica is right if it has the backup's hash; or if the restoring node found that hash at the
/// restored index, the replica is past that index, and no replica at its index has another hash.
/// A group that has kept its accounts need only have reached that index.
/// `log_in` is called after a node has rejected a request.
restore_check verify_restored(const session& s, completed_restore restore,
                              const std::function<void()>& log_in);

}  // namespace troupe::apps
