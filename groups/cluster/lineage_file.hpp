// lineage_file: which cluster this node belongs to, kept over its restarts. Knows nothing of where
// the lineage comes from.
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
