// following_rules: the members that the directory should have while placement is disabled, and the
// next change towards them. Pure: independent of who asks and of how changes are proposed.
//
// The directory has the voters of one ordinary group, the *reference*, so it has a quorum whenever
// that group has. The other members of any group are its learners. Voters change in the directory
// first: tools watch only the ordinary groups, and an operator may destroy the next node as soon as
// those show the change. The shards follow the reference too, through the members that the
// directory records.
#pragma once

#include <cstdint>
#include <optional>

#include "cluster/placement/directory/records.hpp"
#include "codec/membership.hpp"
#include "raft/core.hpp"

namespace troupe::groups {

/// During an explicit joint phase the directory stays with the old voters.
const placement::node_list& followed_voters(const raft::configuration& reference);
/// `announced`: the reference's next voters, if any. Ignored once one of them has been removed.
raft::configuration followed_members(const raft::configuration& reference,
                                     const placement::node_list& nodes_of_groups,
                                     const placement::node_list& announced = {});

/// `followed` without the demotion of any member of `reference`, for the time of a restore.
raft::configuration keeping_voters(const raft::configuration& followed,
                                   const raft::configuration& reference,
                                   const raft::configuration& of_directory);

/// Whether the reference may change its voters `from` one set `to` another, which must still have a
/// majority. It waits neither for a directory without a quorum, nor for the promotion of a node
/// that is `unreachable`.
bool may_change_voters(const placement::node_list& from, const placement::node_list& to,
                       const raft::configuration& of_directory,
                       const placement::node_list& unreachable);

/// The members that the directory should record for the shards, given the `peers` of the group
/// `reference`. None if it has them, has to wait for a voter to register, or `peers` may be
/// those of a restore.
std::optional<raft::configuration> members_to_record(const placement::directory& state,
                                                     raft::group_id reference,
                                                     const raft::configuration& peers);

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
