// generation: identifies a decision about which nodes hold a group. Configuration entries and the
// log's records of replicas store one. Independent of how such decisions are made.
#pragma once

#include <compare>

#include "raft/types.hpp"

namespace troupe::codec {

/// The term and index of the directory entry that made a decision. A distinct type, because it must
/// never be compared with a position in the log of the group that it places.
struct generation {
  raft::term term;
  raft::log_index index;
  friend auto operator<=>(const generation&, const generation&) = default;
};

}  // namespace troupe::codec
