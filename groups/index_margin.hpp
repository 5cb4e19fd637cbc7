// index_margin: the gap that a restore or a rescue leaves in a group's log, so that no index is
// used twice. Independent of how the gap is made.
#pragma once

#include <algorithm>
#include <cstdint>

#include "raft/types.hpp"

namespace troupe::groups {

/// A restored state's index is this far beyond both the log and the backup, so it stays ahead while
/// it is prepared. Event logs recognize a restore by this gap, so it must never shrink.
inline constexpr std::uint64_t index_margin = 1'000'000;

/// Where the gap ends: beyond `last`, and at least at the time in microseconds. A log grows more
/// slowly than that, so the index is also beyond those of lost replicas, of a saved cluster, and of
/// every earlier restore or rescue.
inline raft::log_index index_beyond(raft::log_index last, std::uint64_t now_ms) {
  // Whatever the clock says, versions must stay exact as numbers in JavaScript.
  constexpr std::uint64_t now_ms_max = (std::uint64_t{1} << 52U) / 1000;
  return raft::log_index{
      std::max(last.value() + index_margin, std::min(now_ms, now_ms_max) * 1000)};
}

}  // namespace troupe::groups
