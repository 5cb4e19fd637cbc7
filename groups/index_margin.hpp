// index_margin: the gap that a restore leaves in a group's log. Independent of how it is restored.
#pragma once

#include <cstdint>

namespace troupe::groups {

/// A restored state's index is this far beyond both the log and the backup, so it stays ahead while
/// it is prepared. Event logs recognize a restore by this gap, so it must never shrink.
inline constexpr std::uint64_t index_margin = 1'000'000;

}  // namespace troupe::groups
