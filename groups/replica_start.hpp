// replica_start: what a replica takes from the founding of its group, and what it reports to it.
// Independent of how a founding is agreed, which cluster/founding/founder.hpp decides.
#pragma once

#include <cstdint>

#include "codec/founding.hpp"
#include "raft/configuration.hpp"
#include "raft/restored_state.hpp"
#include "raft/types.hpp"

namespace troupe::groups {

/// In a founding: the node's data directory has been replaced since.
inline constexpr std::uint64_t replaced_storage = UINT64_MAX;

/// What a replica without a configuration of its own starts with.
struct replica_start {
  /// Empty: this data directory is not an initial member, and the replica waits for a leader.
  raft::configuration initial;
  /// The founding does not name this data directory, so an earlier one may have held entries.
  bool may_have_lost_all = true;
  /// Other nodes may rely on their flags instead of this founding.
  bool first_election_needs_all = false;
  /// If false, vote requests of candidates with an empty log are dropped. A data directory that the
  /// founding does not name may replace one that has voted already.
  bool joins_first_election = false;
  /// An entry that the group is known to have committed; see raft/vote_guard.hpp. Zero if there is
  /// none.
  raft::log_position started{};
  friend bool operator==(const replica_start&, const replica_start&) = default;
};

/// The members of a stable configuration, without storage IDs.
inline codec::initial_members initial_members_of(const raft::configuration& peers) {
  codec::initial_members members;
  for (const auto id : peers.members()) members.push_back({id, 0, peers.is_voter(id)});
  return members;
}

/// The anchor's applied state. Valid only once the replica has caught up since the node started.
struct anchor_view {
  raft::configuration peers;
  raft::log_index index;
  bool leads = false;
  friend bool operator==(const anchor_view&, const anchor_view&) = default;
};

}  // namespace troupe::groups
