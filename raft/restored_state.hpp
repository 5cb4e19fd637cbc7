// restored_state: what a member begins with after a start. Storage reads it, the core takes it.
// Knows neither of them.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "raft/configuration.hpp"
#include "raft/output.hpp"
#include "raft/types.hpp"

namespace troupe::raft {

/// Whether a log is the one that its member last wrote to; see raft/vote_guard.hpp.
enum class log_origin : std::uint8_t {
  own,       ///< as far as the host can tell
  moved,     ///< a copy that may be complete: it may lead if no voter has more
  put_back,  ///< a copy that is taken for old: it does not lead before it has caught up
};

/// What storage knew when the member started. A new member of a new group has `snapshot` with
/// index 0, term 0 and the initial configuration, and nothing else.
struct restored_state {
  hard_state hard;
  snapshot_point snapshot;  ///< the log begins behind it
  log_index last;           ///< last durable entry; snapshot.index when the log is empty
  /// First index of each term in (snapshot.index, last], ascending: enough for term_at(i).
  std::vector<std::pair<log_index, raft::term>> terms;
  /// Configuration entries in (snapshot.index, last], ascending.
  std::vector<std::pair<log_index, configuration>> configurations;
  log_index applied;  ///< what the state store holds; between snapshot.index and last
};

}  // namespace troupe::raft
