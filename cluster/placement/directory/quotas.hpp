// quotas: the limits that the directory has for a kind or a group, and how a change combines with
// them. Independent of how they are enforced.
#pragma once

#include <string>

#include "cluster/placement/directory/records.hpp"
#include "troupe/quota.hpp"

namespace troupe::placement {

/// Why `change` cannot be asked for; empty if it can.
std::string problem_of_quota(const quota& change);

/// The setting of the group, or of the kind if `group` is none.
quota stored_quota(const directory& state, const std::string& kind, group_id group = {});
/// What that setting becomes by a valid `change`.
quota changed_quota(quota stored, const quota& change, bool is_of_kind);
/// `own`, with the values of `other` where it has none.
quota completed_quota(const quota& own, const quota& other);
/// The limits in force for the group.
quota limits_of(const directory& state, group_id group);

}  // namespace troupe::placement
