// The nodes' use of decide_replica().
#include <algorithm>

#include "tests/cluster/placement/simulation/world.hpp"

namespace troupe::placement::testing {
namespace {

std::uint64_t storage_id_of(node_id node) {
  return 100 + node.value();
}

}  // namespace

const group_record* world::stale_record(const model_group& group) {
  if (!options_.is_rough || !random.one_in(6)) return nullptr;
  return &group.history[random.below(group.history.size())];
}

bool world::step_replicas(model_group& group) {
  if (const auto* record = lookup(state().groups, group.id)) {
    for (const node_id id : record->desired.voters) group.replicas.try_emplace(id);
    for (const node_id id : record->desired.learners) group.replicas.try_emplace(id);
    for (const auto& [id, order] : record->retiring) group.replicas.try_emplace(id);
  }
  const auto* stale = stale_record(group);
  // A copy, because a confirmation appends to the history.
  const auto seen = stale != nullptr ? std::optional{*stale} : std::nullopt;
  bool has_changed = seen.has_value();
  for (const auto& [id, replica] : group.replicas) {
    if (nodes_.at(id).is_up && step_replica(group, id, seen ? &*seen : nullptr)) has_changed = true;
  }
  return has_changed;
}

void world::replay_old_directories() {
  for (auto& [id, group] : groups_) {
    const auto history = group.history;
    for (const auto& record : history) {
      for (const auto& [node, replica] : group.replicas) {
        if (nodes_.at(node).is_up) step_replica(group, node, &record);
      }
    }
  }
  wake_all();
}

bool world::step_replica(model_group& group, node_id node, const group_record* stale) {
  auto& replica = group.replicas.at(node);
  const auto current = view_of(state(), group.id, node, storage_id_of(node));
  auto view = stale != nullptr ? group_view{stale, {}, current.is_admitted, false} : current;
  auto action = decide_replica(node, view, replica.stored);
  // The directory's own first replicas cannot wait for it.
  if (action == replica_action::read_directory &&
      (has_directory() || group.id == directory_group)) {
    view = current;
    view.is_linearizable = true;
    action = decide_replica(node, view, replica.stored);
  }

  switch (action) {
    case replica_action::create:
      create_replica(group, node);
      return true;
    case replica_action::write_tombstone:
      if (replica.stored.created) audit_deletion(group, node);
      replica.stored.tombstone = tombstone_of(node, view, replica.stored);
      return true;
    case replica_action::keep_and_report:
      if (options_.bug != planted_bug::deletes_unknown) return false;
      [[fallthrough]];
    case replica_action::erase_state:
      audit_deletion(group, node);
      replica = {{{}, {}, replica.stored.tombstone}, {}, 0, 0};
      nodes_.at(node).used_bytes -= group.bytes;
      return true;
    case replica_action::confirm_deletion:
      return submit(confirm_deletion{group.id, node, replica.stored.tombstone->order});
    default:
      return false;
  }
}

void world::create_replica(model_group& group, node_id node) {
  auto& replica = group.replicas.at(node);
  const auto& record = log_.group(group.id);
  auto seed =
      seed_of(node, storage_id_of(node), record,
              options_.bug == planted_bug::ignores_tombstone ? stored_replica{} : replica.stored);
  if (options_.bug == planted_bug::starts_from_desired) seed.initial.voters = record.desired.voters;
  audit_start(group, node, seed.initial);
  replica.stored.created =
      options_.bug == planted_bug::forgets_creation ? generation{} : seed.created;
  replica.stored.hard = seed.hard;
  replica.created_at = raft::log_index{log_.index};
  if (seed.initial.voters.empty()) {
    replica.copy_steps = options_.is_rough ? random.between(1, 6) : 1;
  }
  nodes_.at(node).used_bytes += group.bytes;
}

void world::audit_start(model_group& group, node_id node, const raft::configuration& initial) {
  if (initial.voters.empty()) return;
  const bool is_first = group.started_from.emplace(node, initial).second;
  const auto is_same = [&](const auto& other) { return other.second == initial; };
  if (!is_first || !std::ranges::all_of(group.started_from, is_same)) {
    violate(violation::second_start);
  }
}

void world::audit_deletion(const model_group& group, node_id node) {
  if (state().removed.contains(group.id)) return;
  if (!auditor_.is_ordered(group.id, node, group.replicas.at(node).created_at)) {
    violate(violation::deleted_without_order);
  }
  if (group.latest.peers.contains(node) || group.committed.peers.contains(node)) {
    violate(violation::deleted_member);
  }
}

}  // namespace troupe::placement::testing
