// Replicas that are deleted after their removal from a group, and created again at once. Only the
// tombstone remains (cluster/placement/replica_rule.hpp). Frames from and to the old replica still
// arrive.
#include "tests/simulation/world.hpp"

namespace troupe::simulation {

/// The directory orders a deletion once the removal is committed, and does not place the group on
/// the node again until the deletion is confirmed.
void world::delete_removed_replicas(std::uint32_t group) {
  const auto& truth = groups_[group];
  if (truth.peers_at().is_none()) {
    return;  // no configuration entry is committed yet
  }
  for (auto& n : nodes_) {
    const auto& log = n->members[group]->log;
    if (log.last().is_none() || truth.peers().contains(n->id) || truth.is_wanted(n->id)) {
      continue;
    }
    // One that has missed its removal is what the tombstones of the others must withstand.
    const bool is_stale = log.last() < truth.peers_at() && log.peers_at(log.last()).is_voter(n->id);
    if (chance_.one_in(is_stale ? 100 : 2)) {
      delete_replica(*n, group);
    }
  }
}

void world::delete_replica(node& n, std::uint32_t group) {
  trace_.strike(fault::deletion, n.index, group);
  if (n.is_up) {
    stop(n, happening::stopped);
  }
  const auto& truth = groups_[group];
  const auto& old = *n.members[group];
  placement::group_record record;
  record.retiring[n.id].converged = {truth.chosen_term(truth.peers_at()), truth.peers_at()};
  placement::stored_replica stored{placement::generation{}, old.log.hard(), old.tombstone};
  placement::group_view view;
  view.record = &record;
  stored.tombstone = placement::tombstone_of(n.id, view, stored);
  const auto seed = placement::seed_of(n.id, n.disk_mark, record, stored);

  auto fresh = std::make_unique<member>(n.index, group, raft::snapshot_point{{}, {}, seed.initial});
  raft::write first;
  first.hard = seed.hard;
  fresh->log.perform(first);
  fresh->tombstone = stored.tombstone;
  fresh->held_once = std::max(old.held_once, old.log.last());
  n.members[group] = std::move(fresh);
  arrange(spread(150), event_kind::start, n);
}

}  // namespace troupe::simulation
