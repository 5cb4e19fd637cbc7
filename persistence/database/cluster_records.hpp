// cluster_records: identifies the records that describe the cluster rather than user data: feature
// levels and node addresses. Backups omit them, because a restored cluster has its own. Independent
// of their content.
#pragma once

#include <string>

#include "codec/backup_format.hpp"
#include "raft/types.hpp"

namespace troupe::persistence {

/// Marks the processor's keys that start with `prefix` as cluster records, for every node in this
/// process. Call it before the group is added. Thread-safe and idempotent.
void declare_cluster_keys(raft::group_id group, std::string prefix);

/// Replica hashes exclude these records, so change the set only with a new feature level.
bool tells_of_cluster(raft::group_id group, const codec::backup_record& r);

}  // namespace troupe::persistence
