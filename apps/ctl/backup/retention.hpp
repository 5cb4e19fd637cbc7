// retention: decides whether one backup can take the place of another. Pure: independent of files.
#pragma once

#include <string>
#include <vector>

#include "apps/ctl/backup_report.hpp"

namespace troupe::apps {

/// The groups of a backup, with each whole kind in place of its groups, which come and go.
std::vector<std::string> lasting_names(const codec::backup_head& head);

/// Whether `newer` names every group and app of `older`, with the same number of shards. Another
/// count has other logs, so is_ahead() could not tell a resharded app from one that was lost.
bool covers(const std::vector<std::string>& newer, const std::vector<std::string>& older);

/// Indexes only increase, even across a restore. If one has decreased, the cluster has lost data,
/// and the old backup may be its last copy. A kind's group may have been removed, so missing
/// ones count as lost only if none of the kind is left.
bool is_ahead(const std::vector<saved_group>& then, const std::vector<saved_group>& now);

/// Whether `now` has every group that `then` has a state of, at that index or a later one. Unlike
/// in is_ahead(), a kind's group that is missing counts, because `now` may be incomplete.
bool has_all_of(const std::vector<saved_group>& now, const std::vector<saved_group>& then);

}  // namespace troupe::apps
