// The commands that change an app's shard count; see docs/internals/backup.md#resharding.
#include <algorithm>
#include <bit>
#include <set>
#include <utility>

#include "cluster/placement/directory/apply.hpp"
#include "cluster/placement/directory/group_changes.hpp"
#include "codec/group_name.hpp"

namespace troupe::placement {
namespace {

std::map<node_id, std::uint64_t> storage_ids_in(const directory& state) {
  std::map<node_id, std::uint64_t> all;
  for (const auto& [id, node] : state.nodes) all[id] = node.description.storage_id;
  return all;
}

/// The members of new shard `index` of `count`.
raft::configuration inherited_peers(const directory& state, const app_record& app,
                                    std::size_t index, std::size_t count) {
  const auto first = static_cast<std::uint32_t>(index * app.shard_count / count);
  const auto name = codec::shard_group_name(app.name, first, app.shard_count);
  const auto& source = state.groups.at(state.group_ids.at(name));
  return state.placement_of(source, source.desired.voters);
}

outcome check_capacity_for(const directory& state, const entry_stamp& entry, const app_record& app,
                           std::size_t count) {
  if (state.groups.size() + count > entry.groups_limit + app.shard_count) {
    return reject(rejection_code::too_many_groups);
  }
  auto worker_shards = count;
  for (const auto& [name, other] : state.apps) {
    if (other.has_workers() && name != app.name) worker_shards += other.shard_count;
  }
  if (app.has_workers() && worker_shards > worker_shards_max) {
    return reject(rejection_code::too_many_worker_shards);
  }
  return {};
}

outcome check_old_shards(const directory& state, const app_record& app) {
  for (std::uint32_t i = 0; i < app.shard_count; ++i) {
    const auto* id = lookup(state.group_ids, codec::shard_group_name(app.name, i, app.shard_count));
    if (id == nullptr) return reject(rejection_code::unknown_group);
    if (state.groups.at(*id).move) return reject(rejection_code::not_converged, {}, *id);
  }
  return {};
}

/// Null unless the app's last attempt has this number and phase.
resharding_record* attempt_in(directory& state, const std::string& app, std::uint64_t number,
                              resharding_phase phase) {
  auto* last = lookup(state.reshardings, app);
  return last != nullptr && last->number == number && last->phase == phase ? last : nullptr;
}

/// Why the shards that were built cannot replace the old ones; empty if they can.
std::string obstacle_to_switch(const directory& state, const entry_stamp& entry,
                               const app_record& app, const resharding_record& attempt) {
  const auto count = attempt.shards.size();
  if (storage_ids_in(state) != attempt.storage_ids) return "a node was added, removed or replaced";
  if (!check_capacity_for(state, entry, app, count)) {
    return "the cluster has too many shards by now";
  }
  for (std::size_t i = 0; i < count; ++i) {
    const auto& shard = attempt.shards[i];
    if (is_used(state, shard.id)) return "another group has the id of a new shard";
    // Without placement, nothing would correct the members later.
    if (state.mode == placement_mode::every_node &&
        shard.peers != inherited_peers(state, app, i, count)) {
      return "the voters have changed";
    }
  }
  return {};
}

/// The new groups have no initial configuration, so a replica that has lost the state that it built
/// cannot start an empty shard.
void switch_shards(directory& state, app_record& app, resharding_record& attempt, generation now) {
  for (std::uint32_t i = 0; i < app.shard_count; ++i) {
    const auto name = codec::shard_group_name(app.name, i, app.shard_count);
    replace_with_tombstone(state, state.group_ids.at(name), now);
  }
  app.shard_count = static_cast<std::uint32_t>(attempt.shards.size());
  for (std::uint32_t i = 0; i < app.shard_count; ++i) {
    const auto& shard = attempt.shards[i];
    const auto name = codec::shard_group_name(app.name, i, app.shard_count);
    reset_placement(state, insert_group(state, shard.id, name, app.name), shard.peers, now);
  }
  attempt.phase = resharding_phase::done;
}

}  // namespace

outcome apply(directory& state, const entry_stamp& entry, const begin_resharding& asked) {
  const auto* app = lookup(state.apps, asked.app);
  if (app == nullptr || app->is_kind()) return reject(rejection_code::unknown_app);
  const auto count = asked.shards.size();
  if (!std::has_single_bit(count) || count > shards_max || count == app->shard_count) {
    return reject(rejection_code::invalid_argument);
  }
  const auto is_building = [](const auto& one) {
    return one.second.phase == resharding_phase::building;
  };
  if (state.is_resharding(asked.app) || std::ranges::any_of(state.reshardings, is_building)) {
    return reject(rejection_code::resharding_in_progress);
  }
  const auto* last = lookup(state.reshardings, asked.app);
  if (asked.number <= (last == nullptr ? 0 : last->number)) {
    return reject(rejection_code::stale_resharding);
  }
  if (auto valid = check_capacity_for(state, entry, *app, count); !valid) return valid;
  if (auto valid = check_old_shards(state, *app); !valid) return valid;

  resharding_record attempt{.number = asked.number, .storage_ids = storage_ids_in(state)};
  std::set<group_id> ids;
  for (const auto id : asked.shards) {
    if (id.is_none() || is_used(state, id) || !ids.insert(id).second) {
      return reject(rejection_code::id_in_use, {}, id);
    }
    attempt.shards.push_back({id, inherited_peers(state, *app, attempt.shards.size(), count)});
    for (const auto member : attempt.shards.back().peers.members()) {
      attempt.awaited = with(std::move(attempt.awaited), member);
    }
  }
  state.reshardings[asked.app] = std::move(attempt);
  return {};
}

outcome apply(directory& state, const entry_stamp& entry, const report_built& asked) {
  auto* attempt = attempt_in(state, asked.app, asked.number, resharding_phase::building);
  if (attempt == nullptr) return reject(rejection_code::stale_resharding);
  const auto has_hash_if_member = [&](const planned_shard& shard, std::uint64_t hash) {
    return shard.peers.contains(asked.node) == (hash != 0);
  };
  if (!std::ranges::equal(attempt->shards, asked.hashes, has_hash_if_member)) {
    return reject(rejection_code::invalid_argument, asked.node);
  }
  std::string obstacle;
  for (std::size_t i = 0; i < asked.hashes.size(); ++i) {
    auto& known = attempt->shards[i].hash;
    if (known == 0) known = asked.hashes[i];
    if (asked.hashes[i] == 0 || asked.hashes[i] == known) continue;
    obstacle = "the nodes have built different states for shard " + std::to_string(i);
  }
  attempt->awaited = without(std::move(attempt->awaited), asked.node);
  auto& app = state.apps.at(asked.app);
  if (obstacle.empty()) obstacle = obstacle_to_switch(state, entry, app, *attempt);
  if (!obstacle.empty()) {
    abandon_resharding(state, asked.app, std::move(obstacle));
  } else if (attempt->awaited.empty()) {
    switch_shards(state, app, *attempt, entry.position);
  }
  return {};
}

outcome apply(directory& state, const entry_stamp& /*entry*/, const cancel_resharding& asked) {
  if (attempt_in(state, asked.app, asked.number, resharding_phase::building) == nullptr) {
    return reject(rejection_code::stale_resharding);
  }
  abandon_resharding(state, asked.app, asked.reason);
  return {};
}

outcome apply(directory& state, const entry_stamp& /*entry*/, const report_thawed& asked) {
  auto* attempt = attempt_in(state, asked.app, asked.number, resharding_phase::cancelling);
  if (attempt == nullptr) return reject(rejection_code::stale_resharding);
  attempt->phase = resharding_phase::cancelled;
  return {};
}

}  // namespace troupe::placement
