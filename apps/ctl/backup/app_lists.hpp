// app_lists: asks a cluster for its apps and kinds, and for the groups of a kind. Independent of
// files.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "apps/ctl/commands.hpp"
#include "codec/backup_format.hpp"

namespace troupe::apps {

using apps_by_name = std::map<std::string, codec::backup_app>;

/// The apps and kinds of the directory; none in a cluster without one. Only kinds have versions.
raft::expected<apps_by_name, failure> ask_for_apps(session& s);

/// After a restore: warns of each of the `saved` kinds that did not get its replicas and zones
/// back.
void warn_of_other_layouts(session& s, const std::vector<codec::backup_app>& saved);

/// All groups of the kind, sorted.
raft::expected<std::vector<std::string>, failure> ask_for_groups(session& s,
                                                                 const std::string& kind);

}  // namespace troupe::apps
