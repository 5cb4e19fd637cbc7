// The model of a Raft group, and its leader's use of reconcile().
#include <algorithm>
#include <utility>

#include "tests/cluster/placement/simulation/world.hpp"

namespace troupe::placement::testing {
namespace {

bool is_quorum(const raft::configuration& peers, const node_list& nodes) {
  const auto is_majority = [&](const node_list& voters) {
    std::size_t present = 0;
    for (const node_id id : voters) present += has(nodes, id) ? 1 : 0;
    return 2 * present > voters.size();
  };
  return is_majority(peers.voters) && (!peers.is_joint() || is_majority(peers.outgoing));
}

/// The latest configuration entry that a replica holds.
const model_entry& entry_of(const model_group& group, const model_replica& replica) {
  return replica.match >= group.latest.position.index.value() ? group.latest : group.committed;
}

}  // namespace

node_list world::members_with(const model_group& group, const raft::configuration& peers,
                              std::uint64_t match_min) const {
  node_list members;
  for (const auto& [id, replica] : group.replicas) {
    if (replica.stored.created && replica.match >= match_min && nodes_.at(id).is_up &&
        peers.contains(id)) {
      members.push_back(id);
    }
  }
  return members;
}

bool world::step(model_group& group) {
  const bool replicas_changed = step_replicas(group);
  const bool leader_changed = elect(group);
  if (group.leader.is_none()) return replicas_changed;
  // A step ends after an append, so that a fault can find the entry uncommitted.
  const bool log_changed = replicate(group);
  const bool has_led = !group.leader.is_none() && lead(group);
  return replicas_changed || leader_changed || log_changed || has_led;
}

bool world::elect(model_group& group) {
  if (!group.leader.is_none() && nodes_.at(group.leader).is_up &&
      is_quorum(group.latest.peers, members_with(group, group.latest.peers, 0))) {
    return false;
  }
  group.leader = {};
  const model_replica* winner = nullptr;
  for (const auto& [id, replica] : group.replicas) {
    const auto& peers = entry_of(group, replica).peers;
    // Thesis §4.2.2: a voter campaigns until its removal is committed.
    const bool may_campaign = peers.is_voter(id) || group.committed.peers.is_voter(id);
    if (!may_campaign || !replica.stored.created || !nodes_.at(id).is_up) continue;
    auto votes = members_with(group, peers, 0);
    const auto match = replica.match;
    std::erase_if(votes, [&](node_id voter) { return group.replicas.at(voter).match > match; });
    if (!is_quorum(peers, votes)) continue;
    if (winner == nullptr || replica.match + random.below(2) > winner->match) {
      winner = &replica;
      group.leader = id;
    }
  }
  if (winner == nullptr) return false;
  if (winner->match < group.commit) violate(violation::lost_entries);

  group.latest = entry_of(group, *winner);
  for (auto& [id, replica] : group.replicas) replica.match = std::min(replica.match, winner->match);
  group.term = next(group.term);
  group.replicas.at(group.leader).match = ++group.last;
  if (group.id == directory_group) wake_all();
  return true;
}

bool world::replicate(model_group& group) {
  bool has_changed = false;
  for (const node_id id : members_with(group, group.latest.peers, 0)) {
    auto& replica = group.replicas.at(id);
    if (replica.match == group.last) continue;
    if (replica.copy_steps > 0 && nodes_.at(id).is_disk_full) continue;
    has_changed = true;
    if (replica.copy_steps > 0) --replica.copy_steps;
    if (replica.copy_steps > 0) continue;
    replica.match = group.last;
    replica.stored.hard = {group.term, {}};
  }
  if (group.commit < group.last &&
      is_quorum(group.latest.peers, members_with(group, group.latest.peers, group.last))) {
    group.commit = group.last;
    group.committed = group.latest;
    if (!group.latest.peers.is_voter(group.leader)) group.leader = {};
    return true;
  }
  return has_changed;
}

bool world::lead(model_group& group) {
  const auto& peers = group.latest.peers;
  if (peers.is_joint() && group.commit == group.last) {
    append(group, raft::leave_joint(peers), group.latest.recorded);
    if (on_step) on_step(group.id, step_kind::wait_for_commit);
    return true;
  }
  const auto* stale = stale_record(group);
  const auto* record = stale != nullptr ? stale : lookup(state().groups, group.id);
  if (record == nullptr) return false;
  const leader_view view{peers,
                         group.commit == group.last,
                         group.latest.recorded,
                         group.latest.position,
                         members_with(group, peers, 1),
                         members_with(group, peers, std::max<std::uint64_t>(group.commit, 1))};
  const auto next = reconcile(*record, view);

  if (!next.change.changes.empty()) {
    const auto changed = raft::next_configuration(peers, next.change).value();
    if (!is_quorum(changed, view.responding)) violate(violation::unsafe_change);
    append(group, changed, record->generation);
  } else if (next.kind == step_kind::report_converged && has_directory()) {
    const bool is_repeated =
        std::exchange(group.reported, record->generation) == record->generation;
    if (is_repeated && options_.bug == planted_bug::reports_converged_once) return false;
    const bool is_lost = options_.is_rough && random.one_in(4);
    if (!is_lost) submit(report_converged{group.id, record->generation, view.configured});
  } else {
    return stale != nullptr;
  }
  if (on_step) on_step(group.id, next.kind);
  return true;
}

void world::append(model_group& group, const raft::configuration& peers, generation recorded) {
  group.latest = {peers, recorded, {group.term, raft::log_index{++group.last}}};
  group.replicas.at(group.leader).match = group.last;
}

void world::transfer(const leader_transfer& asked) {
  auto& group = groups_.at(asked.group);
  if (group.leader != asked.from || !group.latest.peers.is_voter(asked.to) ||
      !has(members_with(group, group.latest.peers, group.last), asked.to)) {
    return;
  }
  ++transfers;
  group.leader = asked.to;
  group.term = next(group.term);
  group.replicas.at(group.leader).match = ++group.last;
  busy_.insert(group.id);
}

void world::report_group(const model_group& group) {
  if (group.leader.is_none()) {
    reports_.groups.erase(group.id);
    return;
  }
  const auto& peers = group.latest.peers;
  reports_.groups[group.id] = {group.leader, group.bytes, peers,
                               members_with(group, peers, group.commit)};
}

}  // namespace troupe::placement::testing
