// closure: whether a restore has closed the group, so that its leader appends no commands. Pure.
//
// A restore makes one node the only voter (backup/restore_plan.hpp). A command would then be stored
// on one disk, and discarded with the old state. So the entry that demotes the other voters also
// closes the group, until a majority of them votes again. No further entry is needed to open it:
// whatever promotes them does that, be it the restore, placement or an operator.
#pragma once

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "codec/membership.hpp"
#include "raft/configuration.hpp"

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

/// The lists are those of codec::configuration_context::former_voters.
class closure {
 public:
  using voters = std::vector<raft::node_id>;

  void loaded() { appended_.reset(); }
  void appended(voters former) { appended_ = std::move(former); }
  void applied(voters former) { applied_ = std::move(former); }

  [[nodiscard]] bool is_closed(const raft::configuration& peers) const {
    return !newest().empty() && 2 * peers.voters.size() <= newest().size();
  }

  /// Whether a restore has demoted the node, and has yet to give it its vote back.
  [[nodiscard]] bool has_demoted(raft::node_id learner) const {
    return std::ranges::binary_search(newest(), learner) ||
           std::ranges::binary_search(applied_, learner);
  }

  /// For the entry from `now` to `target`. The group does not wait for a voter that is removed, so
  /// an operator who removes the lost ones opens it.
  [[nodiscard]] voters after(const raft::configuration& now, const raft::configuration& target,
                             bool closes) const {
    auto former = target.members();
    std::erase_if(former, [&](raft::node_id id) {
      return !was_voter(now, id) && !(closes && now.is_voter(id));
    });
    return former;
  }

  /// The configuration for a rescue. The restore has demoted the survivors, and the rescue opens
  /// the group, so they vote again: otherwise one disk would acknowledge its writes. Other learners
  /// stay what they are, because one without entries would never give its vote.
  [[nodiscard]] raft::configuration reopened(const raft::configuration& now,
                                             raft::configuration survivors) const {
    for (const auto id : std::exchange(survivors.learners, {})) {
      (was_voter(now, id) ? survivors.voters : survivors.learners).push_back(id);
    }
    std::ranges::sort(survivors.voters);
    return survivors;
  }

 private:
  [[nodiscard]] const voters& newest() const { return appended_ ? *appended_ : applied_; }
  [[nodiscard]] bool was_voter(const raft::configuration& now, raft::node_id id) const {
    return is_closed(now) && std::ranges::binary_search(newest(), id);
  }

  std::optional<voters> appended_;  ///< none: no context is newer than the loaded state
  voters applied_;
};

}  // namespace troupe::groups
