// standing: this node's membership status in a group with no known leader, judged by its newest
// committed configuration and by the other nodes' rejections. A single rejection decides nothing:
// that node's record may be stale. Independent of links, logs and time.
#pragma once

#include <cstdint>
#include <map>

#include "groups/peers/rejection.hpp"
#include "raft/configuration.hpp"
#include "raft/types.hpp"

namespace troupe::groups {

enum class standing : std::uint8_t {
  belongs,
  waits,         ///< not added yet
  removed,       ///< the group continues without it
  lost_its_data  ///< it may have forgotten votes and entries that the others rely on
};

/// Whether a majority of the other voters give this reason. Any majority that could have changed
/// the membership since includes one of them, so they cannot all be out of date.
bool is_said_by_most(const raft::configuration& peers, raft::node_id self,
                     const std::map<raft::node_id, rejection_reason>& rejections,
                     rejection_reason what);

standing standing_of(raft::node_id self, const raft::configuration& newest,
                     const std::map<raft::node_id, rejection_reason>& rejections);

}  // namespace troupe::groups
