// level_check: the feature level of this node's replica of the directory. Independent of what the
// caller does with it.
#pragma once

#include "codec/feature.hpp"
#include "codec/group_name.hpp"
#include "groups/tables/local_groups.hpp"

namespace troupe::groups {

/// Whether the replica has applied the level of a feature. One that has not reached the end of an
/// old log is below codec::oldest_live_level.
inline bool directory_supports(const local_groups& groups, codec::feature wanted) {
  const auto replica = groups.find(codec::directory_group);
  return replica && supports(replica->level(), wanted);
}

}  // namespace troupe::groups
