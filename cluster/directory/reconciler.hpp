// reconciler: brings one group's members to those that the directory wants. On the leader it
// applies cluster/placement/reconcile.hpp: it finds out which members respond, lets a leader that
// is to leave hand over first, reports to the directory when the group has converged, and decides
// when to look again. Independent of how a step is carried out.
// docs/internals/membership.md#reconciling.
//
// It sets a timer only while a step is pending, so idle groups stay quiescent. It rejects direct
// membership changes, which it would only undo. While every node holds every group, placement is
// paused or a restore holds the group, it leaves a converged group alone, and lets members change
// between voter and learner.
//
// The leader also activates the version that the directory has made active for its app, up to the
// group's pin. Every member must have registered that version, but need not be up.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "actors/links/backoff.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "cluster/placement/reconcile.hpp"
#include "groups/group_placement.hpp"
#include "groups/tables/node_parts.hpp"

namespace troupe::groups {

class reconciler final : public membership_plan {
 public:
  reconciler(std::shared_ptr<const node_facts> facts, std::shared_ptr<const local_groups> groups,
             std::shared_ptr<cluster_directory> cluster, const group_spec& spec);

  [[nodiscard]] bool is_in_force() const override { return desired().has_value(); }
  [[nodiscard]] error objection_to(const codec::membership_request& wanted,
                                   const raft::core& core) const override;
  [[nodiscard]] step next_step(raft::core& core, codec::generation recorded,
                               clock::time_point now) override;
  void pause() override { round_.reset(); }
  [[nodiscard]] bool is_on_every_node() const override;
  [[nodiscard]] bool awaits_start() const override;
  [[nodiscard]] bool follows_rescue() const override;
  bool report_start(raft::log_position entry) override;

 private:
  /// Thesis §4.2.1: a learner has caught up if it gets, within one election timeout, everything
  /// that was committed when the round began.
  struct round {
    raft::member_poll poll;
    raft::log_index commit;
    clock::time_point ends;
  };

  /// The record in the directory; none unless this group has to follow it.
  [[nodiscard]] std::optional<placement::group_record> desired() const;
  [[nodiscard]] placement::leader_view view_of(const raft::core& core,
                                               codec::generation recorded) const;
  step prepare_leaving(const placement::group_record& group, const placement::leader_view& view,
                       raft::configuration_change change, clock::time_point now);
  void report_converged(const placement::report_converged& report);

  const std::shared_ptr<const node_facts> facts_;
  const std::shared_ptr<const local_groups> groups_;
  const std::shared_ptr<cluster_directory> cluster_;
  const group_spec& spec_;
  actors::backoff pauses_;  ///< between looks while the leader waits
  /// The generation last reported to the directory; the pointer expires with the response.
  std::pair<placement::generation, std::weak_ptr<void>> reporting_;
  const std::shared_ptr<std::atomic<bool>> is_start_recorded_ =
      std::make_shared<std::atomic<bool>>(false);
  std::optional<round> round_;
  clock::time_point next_hand_over_{};  ///< at the earliest
  std::uint32_t hand_overs_ = 0;        ///< each attempt takes another successor
};

}  // namespace troupe::groups
