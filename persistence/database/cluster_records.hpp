// cluster_records: identifies the records that describe the cluster rather than user data: feature
// levels and node addresses. Backups omit them, because a restored cluster has its own. Independent
// of their content.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "codec/backup_format.hpp"
#include "raft/types.hpp"

namespace troupe::persistence {

/// Among a group's own records, from feature::closed_groups on; see backup/restored_data.hpp.
inline constexpr std::string_view restore_record_key = "restored";

/// Marks the processor's keys that start with `prefix` as cluster records, for every node in this
/// process. Call it before the group is added. Thread-safe and idempotent.
void declare_cluster_keys(raft::group_id group, std::string prefix);

using rows_by_key = std::map<std::string, std::string, std::less<>>;

/// Cluster keys that refer to some of the processor's data, so that a restore must revise them.
/// They exist from feature level 4.
struct dependent_keys {
  std::string data_prefix;
  std::string prefix;  ///< sorts after `data_prefix`
  /// Returns the rows with `prefix` for the state at `restored`. `before` has the cluster's rows
  /// with either prefix, and `saved` the backup's with `data_prefix`.
  std::function<rows_by_key(const rows_by_key& before, const rows_by_key& saved,
                            raft::log_index restored)>
      revise;
};

/// Like declare_cluster_keys(), and in addition to those.
void declare_dependent_keys(raft::group_id group, dependent_keys keys);
std::optional<dependent_keys> dependent_keys_of(raft::group_id group);

/// Replica hashes exclude these records, so change the set only with a new feature level.
bool tells_of_cluster(raft::group_id group, const codec::backup_record& r);

}  // namespace troupe::persistence
