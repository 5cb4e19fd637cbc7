// standing: what this node is to a group that it hears no leader of, judged by the newest
// committed configuration that it has and by what the other nodes say of it. One node alone decides
// nothing: its record may be old. Knows nothing of links, logs or time.
#pragma once

#include <cstdint>
#include <map>

#include "groups/cluster/rejection.hpp"
#include "raft/configuration.hpp"
#include "raft/types.hpp"

namespace troupe::groups {

enum class standing : std::uint8_t {
  belongs,
  waits,         ///< nobody has added it yet
  removed,       ///< the group goes on without it
  lost_its_data  ///< it may have forgotten votes and entries that the others count on
};

/// Whether a majority of the voters, this node aside, says so. Any majority that could have changed
/// the members since has one of them in it: not all of them can be behind.
bool is_said_by_most(const raft::configuration& peers, raft::node_id self,
                     const std::map<raft::node_id, rejection_reason>& said, rejection_reason what);

standing standing_of(raft::node_id self, const raft::configuration& newest,
                     const std::map<raft::node_id, rejection_reason>& said);

}  // namespace troupe::groups
