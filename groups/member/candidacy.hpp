// candidacy: decides when a replica campaigns before its election timeout, and whether its disk
// allows it to lead. Independent of the core and the disk, whose states are inputs.
//
// A replica that has voted waits for its election timeout, so that a slow disk does not make it
// disrupt the election.
//
// A new group has no leader to wait for, so its preferred voter campaigns as soon as it has loaded.
// Each other voter sends it a commit_request when it has loaded, and it then repeats its pre-vote
// request or its append. The usual timers decide if that voter is down, is a copy or has a lowered
// election priority, and once a replica has a term.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "actors/result.hpp"
#include "groups/tables/node_parts.hpp"
#include "raft/configuration.hpp"
#include "raft/types.hpp"

namespace troupe::groups {

class candidacy {
 public:
  /// `facts` must outlive it.
  candidacy(const node_facts& facts, raft::group_id group) : facts_(&facts), group_(group) {}

  // ---- elections --------------------------------------------------------------------------------

  /// No leader is known. `gone` is the previous leader's node; none if it may still be alive.
  void stand_soon(const raft::configuration& peers, clock::time_point now, raft::node_id gone = {});
  /// The voter that a new group tries to elect first. `peers` must have a voter.
  [[nodiscard]] raft::node_id preferred(const raft::configuration& peers) const;
  /// This or another voter of a new group has loaded. If this replica is the preferred one, a
  /// campaign is due at once, in addition to those of stand_soon().
  void new_voter_loaded(const raft::configuration& peers);
  /// Whether to campaign now. Always false once a leader is known.
  bool is_due(bool has_leader, clock::time_point now);
  /// The latest time to call is_due() again.
  [[nodiscard]] clock::time_point next() const { return next_; }

  // ---- a stalled disk ---------------------------------------------------------------------------

  /// Takes the duration of the current log write. True if that is too long for a leader.
  bool look_at_disk(clock::duration at_one_write);
  /// True if this replica should offer leadership to others because its disk is full: when it first
  /// notices as the leader, and then periodically. An offer ends after a short time or a few
  /// handovers, because if all disks are full one node must still lead.
  bool yields_to_full_disk(bool is_full, bool leads, clock::time_point now);
  /// Whether `unfit_for` after the start of an offer falls within that offer or a periodic repeat.
  [[nodiscard]] bool yields_while_unfit(clock::duration unfit_for) const;
  /// This leader is transferring leadership because its disk has stalled.
  void make_way() { makes_way_ = true; }
  /// Call when leadership ends. Returns true, once, if that was caused by make_way().
  bool made_way() { return std::exchange(makes_way_, false); }

 private:
  void campaign_at(clock::time_point when) { next_ = std::min(next_, when); }

  const node_facts* facts_;
  raft::group_id group_;
  clock::time_point next_ = clock::time_point::max();
  std::uint32_t campaigns_ = 0;  ///< since a leader was last known
  bool has_new_voter_ = false;   ///< since the last call of is_due()
  bool makes_way_ = false;
  std::optional<clock::time_point> offered_at_;  ///< the start of the last offer of leadership
  std::uint32_t handovers_ = 0;                  ///< since then
  bool has_led_ = false;                         ///< at the last call of yields_to_full_disk()
};

}  // namespace troupe::groups
