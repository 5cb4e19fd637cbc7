// tombstone: what a node keeps of a replica that it has deleted. Independent of how it is stored.
#pragma once

#include "codec/generation.hpp"
#include "raft/output.hpp"
#include "raft/vote_guard.hpp"

namespace troupe::codec {

/// Without it, a later replica could vote twice in one term, or help a stale voter to win with a
/// log that lacks committed entries.
struct tombstone {
  generation order;  ///< the decision to delete the replica
  raft::hard_state hard;
  raft::log_position converged;
  friend bool operator==(const tombstone&, const tombstone&) = default;
};

}  // namespace troupe::codec
