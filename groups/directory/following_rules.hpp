// following_rules: the members that the directory should have while placement is disabled, and the
// next change towards them. Pure: independent of who asks and of how changes are proposed.
//
// The directory has the voters of one ordinary group, the *reference*, so it has a quorum whenever
// that group has. The other members of any group are its learners.
#pragma once

#include <cstdint>

#include "codec/membership.hpp"
#include "placement/directory/records.hpp"
#include "raft/core.hpp"

namespace troupe::groups {

/// During a joint phase the directory stays with the old voters.
raft::configuration followed_members(const raft::configuration& reference,
                                     const placement::node_list& nodes_of_groups);

struct following_step {
  bool is_done = false;  ///< the rest, if any, has to wait for a node that is down
  /// To be proposed if it has changes. Has no addresses.
  codec::membership_request change{};
};

/// For the directory's leader. `connected` includes it.
following_step next_following_step(const raft::configuration& wanted,
                                   const raft::core_status& leader,
                                   const placement::node_list& connected, std::uint64_t lag_max);

}  // namespace troupe::groups
