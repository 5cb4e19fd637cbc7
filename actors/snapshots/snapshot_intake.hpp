// snapshot_intake: puts together the snapshots that leaders' nodes send to this one, and hands each
// to its member once it is complete and checked.
//
//   accepts  received_part   answered through its promise: taken, or why not
//            woken           from itself, every second while it has files: deletes unneeded ones
//   blocks   yes: detached; writes files
//   bound    one transfer a group; a new one takes the place of the last, but not the files of one
//            that is complete: they stay as long as the member holds their name
//   fails    a part that does not fit, or whose checksum is wrong, ends its transfer; so do ten
//            minutes without a part
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "actors/messages.hpp"

namespace troupe::actors {

struct snapshot_intake_options {
  std::string directory;  ///< where files are put together
  /// Gives the announcement to the member; its source names the directory of the snapshot.
  std::function<void(raft::group_id, raft::message)> deliver;
  /// Whether the disk has space for a snapshot of this size. Empty: it always has.
  std::function<bool(raft::group_id, std::uint64_t bytes)> has_space{};
};

snapshot_intake_actor spawn_snapshot_intake(caf::actor_system& system,
                                            snapshot_intake_options options);

}  // namespace troupe::actors
