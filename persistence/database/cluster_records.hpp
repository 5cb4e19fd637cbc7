// cluster_records: identifies the records that describe the cluster rather than user data: feature
// levels and node addresses. Backups omit them, because a restored cluster has its own. Independent
// of their content.
#pragma once

#include "codec/backup_format.hpp"
#include "raft/types.hpp"

namespace troupe::persistence {

/// Replica hashes exclude these records, so change the set only with a new feature level.
bool tells_of_cluster(raft::group_id group, const codec::backup_record& r);

}  // namespace troupe::persistence
