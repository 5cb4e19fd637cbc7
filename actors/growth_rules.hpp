// growth_rules: which groups a filling disk stops before it reaches its reserve (disk_room.hpp), so
// that the others go on. Pure functions, independent of how growth is measured.
//
// Once the disk is low, a group may grow by an allowance that is the same for all groups, and falls
// with the free space. So the group that has grown most exceeds it first, without any comparison
// between groups. A lone grower stops at about 1.75 reserves of free space, a second at 1.4 and a
// third at 1.3. The allowance never falls below 1/32 of the reserve, so only the reserve itself
// stops a small group.
#pragma once

#include <cstdint>

#include "persistence/free_space.hpp"

namespace troupe::actors {

/// One group on one node.
struct group_growth {
  /// Net growth of its state since the disk became low.
  std::uint64_t grown_bytes = 0;
  /// Its writes of the last moment, which the free space may not show yet.
  std::uint64_t recent_bytes = 0;
  bool is_stopped = false;
  /// The commands that have passed the stop as deletions, and the net growth since the first.
  std::uint64_t excused_bytes = 0;
  std::uint64_t excused_growth_bytes = 0;
};

/// In rising order. Leaders stop before followers drop, or a deletion would wait behind an entry
/// that no follower takes.
enum class growth_verdict : std::uint8_t {
  goes_on,
  stopped,  ///< the group's leader rejects commands, on whichever node it is
  dropped,  ///< a follower does not store them either
};

/// A command takes space twice for a while: in the log, and in the state.
constexpr std::uint64_t space_for_commands(std::uint64_t bytes) {
  return 2 * bytes;
}

/// Whether growth can matter at this much free space. Otherwise it need not be counted.
[[nodiscard]] bool is_growth_watched(const persistence::free_space& space);
/// For a group that is about to append commands of `incoming_bytes`, which may be 0. A stopped
/// group needs a margin to go on.
[[nodiscard]] growth_verdict judge_growth(const persistence::free_space& space,
                                          const group_growth& group, std::uint64_t incoming_bytes);
/// The same for commands that a user's processor takes for deletions. It may be wrong, so they get
/// only a part of the reserve, and none once they have made a stopped group grow.
[[nodiscard]] growth_verdict judge_deletion(const persistence::free_space& space,
                                            const group_growth& group,
                                            std::uint64_t incoming_bytes);
/// Whether a node stores a snapshot of a group whose state there has `present_bytes`.
[[nodiscard]] bool has_space_for_snapshot(const persistence::free_space& space,
                                          std::uint64_t snapshot_bytes,
                                          std::uint64_t present_bytes);

}  // namespace troupe::actors
