// cluster_records: identifies the records that describe the cluster rather than user data: feature
// levels and node addresses. Backups omit them, because a restored cluster has its own. Independent
// of their content.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "codec/backup_format.hpp"
#include "raft/types.hpp"

namespace troupe::persistence {

/// Among a group's own records, from feature::closed_groups on; see backup/restored_data.hpp.
inline constexpr std::string_view restore_record_key = "restored";

/// Marks the processor's keys that start with `prefix` as cluster records, for every node in this
/// process. Call it before the group is added. Thread-safe and idempotent.
void declare_cluster_keys(raft::group_id group, std::string prefix);

using rows_by_key = std::map<std::string, std::string, std::less<>>;

struct saved_rows {
  rows_by_key rows{};
  raft::log_index at{};  ///< of the group in the backup
};

/// Rows of the processor whose content after a restore depends on both the backup and the cluster:
/// those of accounts.
struct dependent_keys {
  std::vector<std::string> data_prefixes;
  std::string prefix;    ///< of the cluster records that refer to them, from feature level 4
  std::string kept_key;  ///< one of those, which exists if the data is not the backup's
  /// Returns the rows with all these prefixes for the state at `restored`. `before` has the
  /// cluster's, and `saved` the backup's. `may_go_back`: the operator wants the backup's data even
  /// if the cluster's is newer.
  std::function<rows_by_key(const rows_by_key& before, const saved_rows& saved,
                            raft::log_index restored, bool may_go_back)>
      revise;
};

/// Like declare_cluster_keys(), and in addition to those.
void declare_dependent_keys(raft::group_id group, dependent_keys keys);
std::optional<dependent_keys> dependent_keys_of(raft::group_id group);

/// Replica hashes exclude these records, so change the set only with a new feature level.
bool tells_of_cluster(raft::group_id group, const codec::backup_record& r);

}  // namespace troupe::persistence
