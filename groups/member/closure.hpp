// closure: whether a restore has closed the group, so that its leader appends no commands. Pure.
//
// A restore makes one node the only voter (backup/restore_plan.hpp). A command would then be stored
// on one disk, and discarded with the old state. So the entry that demotes the other voters also
// closes the group, until a majority of them votes again. No further entry is needed to open it:
// whatever promotes them does that, be it the restore, placement or an operator.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "codec/membership.hpp"
#include "raft/core.hpp"

namespace troupe::groups {

/// A restore marks its request by promoting the node that stays, although that votes already. This
/// survives forwarding, and changes nothing on a node of an earlier release.
inline bool closes_group(const codec::membership_request& wanted, const raft::configuration& now,
                         const raft::configuration& target) {
  return now.voters.size() > 1 && target.voters.size() == 1 &&
         std::ranges::count(
             wanted.changes,
             codec::wanted_change{raft::change_kind::add_voter, target.voters.front(), {}}) > 0;
}

/// The numbers are those of codec::configuration_context::closed_below.
class closure {
 public:
  void loaded() { appended_.reset(); }
  void appended(std::uint32_t closed_below) { appended_ = closed_below; }
  void applied(std::uint32_t closed_below) { applied_ = closed_below; }

  [[nodiscard]] bool is_closed(const raft::core& core) const {
    const auto& peers = core.peers();
    if (peers.voters.size() < newest()) return true;
    // After a restart, an entry's context is read only when the entry is applied.
    const bool is_alone = peers.voters.size() == 1 && (!peers.learners.empty() || peers.is_joint());
    return is_alone && !appended_ && !core.status().peers_applied;
  }

  /// For the entry that follows `now` and leaves that many members. An operator who removes lost
  /// members thereby opens the group.
  [[nodiscard]] std::uint32_t after(const raft::configuration& now, std::size_t members,
                                    bool closes) const {
    const std::size_t kept = now.voters.size() < newest() ? newest() : 0;
    const std::size_t majority = closes ? (now.voters.size() / 2) + 1 : 0;
    return static_cast<std::uint32_t>(std::min(std::max(kept, majority), members));
  }

 private:
  [[nodiscard]] std::uint32_t newest() const { return appended_.value_or(applied_); }

  std::optional<std::uint32_t> appended_;  ///< none: no context since the replica was loaded
  std::uint32_t applied_ = 0;
};

}  // namespace troupe::groups
