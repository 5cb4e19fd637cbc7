#include "cluster/placement/replica_rule.hpp"

#include <algorithm>

#include "raft/invariant.hpp"

namespace troupe::placement {
namespace {

std::optional<deletion_order> order_for(node_id self, const group_view& view) {
  if (view.removed) return deletion_order{*view.removed, {}};
  if (view.record == nullptr) return std::nullopt;
  const auto* order = lookup(view.record->retiring, self);
  return order != nullptr ? std::optional{*order} : std::nullopt;
}

replica_action with_replica(node_id self, const group_view& view, const stored_replica& stored) {
  // A deletion that was interrupted finishes, whatever the view says.
  if (stored.tombstone && *stored.created < stored.tombstone->order) {
    return replica_action::erase_state;
  }
  if (const auto order = order_for(self, view)) {
    return *stored.created < order->generation ? replica_action::write_tombstone
                                               : replica_action::keep;
  }
  if (stored.would_start_empty && !view.is_linearizable) return replica_action::read_directory;
  const bool is_expected =
      view.record != nullptr && (view.is_on_every_node || view.record->counts_on(self));
  return is_expected ? replica_action::keep : replica_action::keep_and_report;
}

replica_action without_replica(node_id self, const group_view& view, const stored_replica& stored) {
  if (view.removed && stored.tombstone && stored.is_of_kind) return replica_action::forget;
  if (view.is_awaited && view.is_admitted) return replica_action::confirm_deletion;
  if (view.record == nullptr || !view.is_admitted) return replica_action::none;
  const auto deleted = stored.tombstone ? stored.tombstone->order : generation{};
  if (const auto order = order_for(self, view)) {
    if (deleted < order->generation) return replica_action::write_tombstone;
    return deleted == order->generation ? replica_action::confirm_deletion : replica_action::none;
  }
  const bool is_wanted = view.is_on_every_node || view.record->desired.contains(self);
  if (!is_wanted || view.record->generation <= deleted) return replica_action::none;
  return view.is_linearizable ? replica_action::create : replica_action::read_directory;
}

}  // namespace

group_view view_of(const directory& state, group_id group, node_id self, std::uint64_t storage_id,
                   const stored_replica& stored) {
  group_view view;
  view.record = lookup(state.groups, group);
  auto seen = stored.created;
  if (!seen && stored.tombstone) seen = stored.tombstone->order;
  view.removed = state.removal_of(group, stored.is_of_kind ? seen : std::nullopt);
  const auto* closing = lookup(state.closing, group);
  view.is_awaited = closing != nullptr && has(closing->awaited, self);
  const auto* node = lookup(state.nodes, self);
  view.is_admitted = node != nullptr && node->description.storage_id == storage_id;
  view.is_on_every_node = node != nullptr && state.has_members();
  return view;
}

replica_action decide_replica(node_id self, const group_view& view, const stored_replica& stored) {
  return stored.created ? with_replica(self, view, stored) : without_replica(self, view, stored);
}

replica_seed seed_of(node_id self, std::uint64_t storage_id, const group_record& group,
                     const stored_replica& stored) {
  replica_seed seed;
  seed.created = group.generation;
  if (stored.tombstone) {
    seed.hard = stored.tombstone->hard;
    seed.votes_only_from = stored.tombstone->converged;
    return seed;
  }
  const auto& role =
      group.initial_voters.contains(self) ? group.initial_voters : group.initial_learners;
  const auto* initial_storage_id = lookup(role, self);
  if (initial_storage_id != nullptr && *initial_storage_id == storage_id) {
    for (const auto& voter : group.initial_voters) seed.initial.voters.push_back(voter.first);
    for (const auto& learner : group.initial_learners) {
      seed.initial.learners.push_back(learner.first);
    }
  }
  return seed;
}

tombstone tombstone_of(node_id self, const group_view& view, const stored_replica& stored) {
  const auto order = order_for(self, view);
  RAFT_CHECK(order.has_value(), "a tombstone needs a deletion order");
  auto next = stored.tombstone.value_or(tombstone{});
  next.order = order->generation;
  next.converged = std::max(next.converged, order->converged);
  if (stored.created) next.hard = stored.hard;
  // A leader from before the removal must not be able to append to a later replica.
  if (next.hard.term < next.converged.term) next.hard = {next.converged.term, node_id{}};
  return next;
}

}  // namespace troupe::placement
