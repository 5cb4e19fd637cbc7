// conflict: evidence that a peer and this replica do not share one history, which Raft alone cannot
// cause. The replica that finds it stops until it is restarted, and keeps its data. Independent of
// how the evidence is found.
#pragma once

#include <cstdint>
#include <string>

#include "raft/types.hpp"

namespace troupe::raft {

enum class conflict_kind : std::uint8_t {
  two_leaders,       ///< the peer leads a term that already has another leader (Raft §5.2)
  entries_differ,    ///< the leader's log contradicts a committed entry (Raft §5.4.3)
  snapshot_differs,  ///< the leader's snapshot contradicts a committed entry
};

struct conflict {
  conflict_kind kind = conflict_kind::entries_differ;
  node_id peer;     ///< the sender of the message
  raft::term term;  ///< of the message
  log_index index;  ///< the logs may differ from here on; never none
  friend bool operator==(const conflict&, const conflict&) = default;
};

/// The condition and its likely cause, for operators.
std::string describe(const conflict& c);

}  // namespace troupe::raft
