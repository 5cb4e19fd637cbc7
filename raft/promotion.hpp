// promotion: decides when a learner may become a voter. Thesis §4.2.1: a new voter that is far
// behind or unreachable could block every commit. Independent of messages and of the log.
#pragma once

#include <cstdint>
#include <span>

#include "raft/core.hpp"

namespace troupe::raft {

/// The first of `wanted` that may become a voter now, in the leader's view; none otherwise. It must
/// be responsive, at most `lag_max` committed entries behind, and form a majority with the other
/// responsive voters.
node_id next_to_vote(const core_status& leader, std::span<const node_id> wanted,
                     std::uint64_t lag_max);

}  // namespace troupe::raft
