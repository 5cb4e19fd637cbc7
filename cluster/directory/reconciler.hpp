// reconciler: a replica's part in placement. On the leader it applies cluster/placement/reconcile.hpp: it
// finds out which members respond, lets a leader that is to leave hand over first, reports to the
// directory when the group has converged, and decides when to look again.
// docs/internals/placement.md.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <variant>

#include "actors/links/backoff.hpp"
#include "cluster/placement/directory/commands.hpp"
#include "cluster/placement/reconcile.hpp"
#include "groups/tables/node_parts.hpp"
#include "raft/core.hpp"

namespace troupe::groups {

class reconciler {
 public:
  struct hand_over {
    raft::node_id to;
  };
  using action = std::variant<std::monostate, raft::configuration_change, hand_over>;

  reconciler(const node_parts& node, const group_spec& spec);

  /// The record in the directory; none unless this group has to follow it.
  [[nodiscard]] std::optional<placement::group_record> desired() const;
  /// Why an operator may not make this change; code ok if they may.
  [[nodiscard]] error objection_to(const codec::membership_request& wanted,
                                   const raft::core& core) const;

  /// Records the generations that committed configuration entries carry.
  void committed(const raft::entries& entries);
  void committed(const raft::bytes& context);
  [[nodiscard]] placement::generation recorded() const { return recorded_; }
  /// A leader has taken a step towards a desired placement.
  [[nodiscard]] bool is_placed() const { return recorded_ != placement::generation{}; }

  /// The directory may have changed, or this replica has become the leader.
  void look_soon() { next_look_ = {}; }
  /// Nothing is to be done until look_soon().
  void rest() { rest_until(clock::time_point::max()); }
  void rest_until(clock::time_point time);
  /// When to call decide().
  [[nodiscard]] clock::time_point next_look() const { return next_look_; }

  /// What the leader must do now. May send heartbeats. A step that the core rejects is repeated.
  action decide(raft::core& core, const placement::group_record& group, clock::time_point now);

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
                         raft::configuration_change change, clock::time_point now);
  void report_converged(const placement::report_converged& report);

  const node_parts& node_;
  const group_spec& spec_;
  placement::generation recorded_;
  clock::time_point next_look_ = clock::time_point::max();
  actors::backoff pauses_;  ///< between looks while the leader waits
  /// The generation last reported to the directory; the pointer expires with the response.
  std::pair<placement::generation, std::weak_ptr<void>> reporting_;
  std::optional<round> round_;
  clock::time_point next_hand_over_{};  ///< at the earliest
  std::uint32_t hand_overs_ = 0;        ///< each attempt takes another successor
};

}  // namespace troupe::groups
