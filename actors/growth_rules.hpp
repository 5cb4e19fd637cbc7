// growth_rules: which groups a filling disk stops before it reaches its reserve (disk_room.hpp), so
// that the others go on. Pure functions, independent of how growth is measured.
//
// Once the disk is low, a group may grow by an allowance that is the same for all groups, and falls
// with the free space. So the group that has grown most exceeds it first, without any comparison
// between groups. A lone grower stops at about 1.75 reserves of free space, a second at 1.4 and a
// third at 1.3. The allowance never falls below 1/32 of the reserve, so only the reserve itself
// stops a small group. A tenant that is alone on its node is charged only for the last few seconds,
// so it slows down and goes on to the reserve. With less free space, in reserves:
//
//   1.25   the node rejects a snapshot that would leave so little, unless it replaces as much
//   1.125  a follower drops the commands of a stopped group
//   1      a leader accepts only deletions, expiries and new sessions
//   0.5    a follower does the same, and a leader appends no expiries or sessions
//   0.25   a leader rejects what a user's frees_space takes for a deletion; a follower at 0.125
//
// A leader rejects commands while any voter has stopped its group. So one small disk limits a
// group, although a majority could go on: the alternative is a replica that stays behind forever.
// Only the leader's own disk stops expiries, and only once they have made the group grow.
//
// A deletion cannot commit behind a command that a majority drops. So down to 0.25 reserves, a
// follower stores a whole message of up to 1 MiB that contains a deletion, an expiry or a new
// session, if none of its entries is committed.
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
