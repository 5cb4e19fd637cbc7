// lineage_file: stores this node's cluster ID across restarts.
//
// Each group commits a random number once, its *lineage*. The cluster ID is that of the group with
// the smallest ID, which is the directory once it exists.
#pragma once

#include <string>

#include "codec/lineage.hpp"
#include "persistence/status.hpp"
#include "raft/expected.hpp"

namespace troupe::groups {

persistence::status write_lineage(const std::string& path, const codec::lineage& l);
/// None when there is no such file yet. Fails with the reason.
raft::expected<codec::lineage, std::string> read_lineage(const std::string& path);

}  // namespace troupe::groups
