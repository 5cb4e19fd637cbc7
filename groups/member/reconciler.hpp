// reconciler: applies placement/reconcile.hpp to a leader's core. It finds out which members
// respond, lets a leader that is to leave hand over first, and decides when to look again.
// Independent of how the directory is read and of what a configuration entry carries.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <variant>

#include "groups/tables/node_parts.hpp"
#include "placement/directory/commands.hpp"
#include "placement/reconcile.hpp"
#include "raft/core.hpp"

namespace troupe::groups {

class reconciler {
 public:
  struct hand_over {
    raft::node_id to;
  };
  using action = std::variant<std::monostate, raft::configuration_change, hand_over,
                              placement::report_converged>;

  /// A committed configuration entry carries this generation.
  void committed(placement::generation g) { recorded_ = std::max(recorded_, g); }
  [[nodiscard]] placement::generation recorded() const { return recorded_; }

  /// The directory may have changed, or this replica has become the leader.
  void look_soon() { next_look_ = {}; }
  /// Nothing is to be done until look_soon().
  void rest() { rest_until(clock::time_point::max()); }
  void rest_until(clock::time_point time);
  /// When to call decide().
  [[nodiscard]] clock::time_point next_look() const { return next_look_; }

  /// What the leader must do now. May send heartbeats.
  action decide(raft::core& core, const placement::group_record& group, const node_facts& facts,
                clock::time_point now);

 private:
  /// Thesis §4.2.1: a learner has caught up if it gets, within one election timeout, everything
  /// that was committed when the round began.
  struct round {
    raft::member_poll poll;
    raft::log_index commit;
    clock::time_point ends;
  };

  [[nodiscard]] placement::leader_view view_of(const raft::core& core,
                                               const raft::core_status& status) const;
  action prepare_leaving(const placement::group_record& group, const placement::leader_view& view,
                         raft::configuration_change change, const node_facts& facts,
                         clock::time_point now);

  placement::generation recorded_;
  clock::time_point next_look_ = clock::time_point::max();
  clock::duration pause_{};  ///< between looks while the leader waits; it grows
  std::optional<round> round_;
  clock::time_point next_hand_over_{};  ///< at the earliest
  std::uint32_t hand_overs_ = 0;        ///< each attempt takes another successor
};

}  // namespace troupe::groups
