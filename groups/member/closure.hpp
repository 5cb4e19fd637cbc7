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

/// The numbers are those of codec::configuration_context::former_voters.
class closure {
 public:
  void loaded() { appended_.reset(); }
  void appended(std::uint32_t former_voters) { appended_ = former_voters; }
  void applied(std::uint32_t former_voters) { applied_ = former_voters; }

  [[nodiscard]] bool is_closed(const raft::core& core) const {
    const auto& peers = core.peers();
    if (lacks_voters(peers)) return true;
    // After a restart, an entry's context is read only when the entry is applied.
    const bool is_alone = peers.voters.size() == 1 && (!peers.learners.empty() || peers.is_joint());
    return is_alone && !appended_ && !core.status().peers_applied;
  }

  /// For the entry from `now` to `target`. Each member that it removes is one voter less to wait
  /// for, so an operator who removes the lost ones opens the group.
  [[nodiscard]] std::uint32_t after(const raft::configuration& now,
                                    const raft::configuration& target, bool closes) const {
    const std::ptrdiff_t kept = lacks_voters(now) ? newest() : 0;
    const auto removed =
        std::ranges::count_if(now.members(), [&](auto id) { return !target.contains(id); });
    const std::ptrdiff_t voters = closes ? std::ssize(now.voters) : 0;
    return static_cast<std::uint32_t>(std::max(kept - removed, voters));
  }

  /// The configuration for a rescue. The restore has demoted the survivors, and the rescue opens
  /// the group, so they vote again: otherwise one disk would acknowledge its writes.
  [[nodiscard]] raft::configuration reopened(const raft::configuration& now,
                                             raft::configuration survivors) const {
    auto& learners = survivors.learners;
    while (lacks_voters(now) && survivors.voters.size() < newest() && !learners.empty()) {
      survivors.voters.push_back(learners.front());
      learners.erase(learners.begin());
    }
    std::ranges::sort(survivors.voters);
    return survivors;
  }

 private:
  [[nodiscard]] std::uint32_t newest() const { return appended_.value_or(applied_); }
  [[nodiscard]] bool lacks_voters(const raft::configuration& peers) const {
    return newest() != 0 && 2 * peers.voters.size() <= newest();
  }

  std::optional<std::uint32_t> appended_;  ///< none: no context since the replica was loaded
  std::uint32_t applied_ = 0;
};

}  // namespace troupe::groups
