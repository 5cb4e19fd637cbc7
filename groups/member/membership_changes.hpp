// membership_changes: changes a group's members and its leader (thesis §4 and §3.10). A change has
// one of three sources: the group's membership_plan (group_placement.hpp), a request that the plan
// allows, such as a restore's, or a learner that such a request has made due to vote. Independent
// of how the plan is made.
//
// Raft knows members only by their IDs. So each configuration entry also carries an address book,
// from which every replica learns where the members are.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "codec/generation.hpp"
#include "groups/group_placement.hpp"
#include "groups/member/change_gate.hpp"
#include "groups/member/cluster_agreement.hpp"
#include "groups/member/membership_watch.hpp"
#include "groups/member/replica_parts.hpp"
#include "groups/member/replica_status.hpp"

namespace troupe::groups {

class membership_changes {
 public:
  membership_changes(replica_parts& replica, cluster_agreement& agreement,
                     const membership_watch& membership, replica_status& status);

  // ---- requests: a replica that does not lead returns them --------------------------------------

  void transfer(transfer_request&& r);
  void change(change_request&& r);

  // ---- the leader's own steps -------------------------------------------------------------------

  /// Call it in every flush.
  void update(clock::time_point now);
  /// The plan may have changed, or this replica has become the leader.
  void look_soon();
  /// The latest time for the next update(), also in a quiesced group.
  [[nodiscard]] clock::time_point next_deadline(clock::time_point next_tick) const;

  // ---- configuration entries, at each stage of their way ----------------------------------------

  void loaded(const actors::loaded_member& stored);
  void appended(const raft::entries& entries);
  void committed(const raft::entries& entries);
  void applied(const actors::reconfigured& entry);

  /// Null on a node without a group_placement.
  [[nodiscard]] membership_plan* plan() const { return plan_.get(); }
  /// The newest plan that a leader of this group has acted on; zero if there was none.
  [[nodiscard]] codec::generation generation() const { return generation_; }
  /// Whether the plan may move this replica to another node, while this one stays in the cluster.
  [[nodiscard]] bool may_move() const {
    return replica_.spec.is_shard() && generation_ != codec::generation{} && !is_on_every_node_;
  }
  /// What an entry that leaves exactly `peers` carries besides them.
  [[nodiscard]] raft::bytes context_of_survivors(const raft::configuration& peers);

 private:
  void decline(transfer_request&& r, const raft::refusal& why) const;
  void decline(change_request&& r, const raft::refusal& why) const;
  raft::expected<raft::proposed, raft::refusal> propose(const raft::configuration_change& change);
  void promote_learner(clock::time_point now);
  void follow_plan(clock::time_point now);
  void pause_plan_until(clock::time_point time);
  [[nodiscard]] raft::bytes context_of(codec::address_book book,
                                       const std::vector<raft::node_id>& to_vote,
                                       closure::voters former_voters,
                                       codec::generation generation = {}) const;
  /// For the next entry, which has this `target`. `asked` is empty for the leader's own steps.
  [[nodiscard]] closure::voters former_voters(const raft::configuration& target,
                                              const codec::membership_request& asked = {}) const;
  /// Returns the context's `former_voters`; none if the entry has no context.
  std::optional<closure::voters> read_addresses(const raft::bytes& context);
  void read_generation(const raft::bytes& context);

  replica_parts& replica_;
  cluster_agreement& agreement_;
  const membership_watch& membership_;
  replica_status& status_;

  change_gate gate_;
  std::vector<raft::node_id> to_vote_;  ///< learners that become voters once they have caught up
  clock::time_point next_promotion_{};

  std::unique_ptr<membership_plan> plan_;  ///< null on a node without a group_placement
  clock::time_point next_plan_step_ = clock::time_point::max();
  codec::generation generation_;
  bool is_on_every_node_ = false;  ///< see membership_plan
};

}  // namespace troupe::groups
