// restored_state: a replica's state at startup, read by storage and passed to the core. Depends on
// neither.
#pragma once

#include <compare>
#include <cstdint>
#include <utility>
#include <vector>

#include "raft/configuration.hpp"
#include "raft/output.hpp"
#include "raft/types.hpp"

namespace troupe::raft {

/// An entry's place in a log, ordered as Raft §5.4.1 compares the ends of logs.
struct log_position {
  raft::term term;
  log_index index;
  friend auto operator<=>(const log_position&, const log_position&) = default;
};

/// Whether a log is the one that its member last wrote to; see raft/vote_guard.hpp.
enum class log_origin : std::uint8_t {
  own,       ///< as far as the host can detect
  moved,     ///< a copy that may be complete: it may lead if no voter has more
  put_back,  ///< restored from an old copy: it does not lead until it has caught up
};

/// The stored state when the replica started. A replica of a new group has only `snapshot`, with
/// index 0, term 0 and the initial configuration.
struct restored_state {
  hard_state hard;
  snapshot_point snapshot;  ///< the log starts after it
  log_index last;           ///< last durable entry; snapshot.index when the log is empty
  /// First index of each term in (snapshot.index, last], ascending: enough for term_at(i).
  std::vector<std::pair<log_index, raft::term>> terms;
  /// Configuration entries in (snapshot.index, last], ascending.
  std::vector<std::pair<log_index, configuration>> configurations;
  log_index applied;  ///< what the state store holds; between snapshot.index and last
  /// An entry that is known to be committed, as from a tombstone; see raft/vote_guard.hpp.
  log_position votes_only_from{};
};

}  // namespace troupe::raft
