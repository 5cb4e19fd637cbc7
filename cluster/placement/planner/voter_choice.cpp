#include "cluster/placement/planner/voter_choice.hpp"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "cluster/placement/directory/move_limits.hpp"

namespace troupe::placement {
namespace {

std::optional<wait_reason> obstacle_of(const directory& state, const node_load& node,
                                       const group_load& shard, const node_list& staying) {
  const auto& record = *shard.record;
  if (!node.is_available()) return wait_reason::no_spare_node;
  if (state.is_misplaced(record.app, node.id(), staying)) return wait_reason::no_node_in_zones;
  if (!node.record->can_host(*shard.app)) return wait_reason::unsupported_version;
  if (record.retiring.contains(node.id())) return wait_reason::target_retiring;
  const bool has_replica = record.counts_on(node.id());
  if (has_replica ? node.is_full() : !node.has_space_for(shard.bytes)) {
    return wait_reason::no_disk_space;
  }
  return std::nullopt;
}

std::vector<const node_load*> candidate_voters(const load_table& table, const group_load& group) {
  std::vector<const node_load*> candidates;
  for (const auto& node : table.nodes()) {
    const bool is_candidate = has(group.voters(), node.id())
                                  ? !node.must_be_vacated()
                                  : node.is_available() && !node.is_full();
    if (is_candidate) candidates.push_back(&node);
  }
  return candidates;
}

/// Takes one node from each zone in turn.
node_list pick_over_zones(const load_table& table, const group_load& group,
                          std::vector<const node_load*> candidates, std::size_t count) {
  node_list voters;
  while (voters.size() < count) {
    const auto best = std::ranges::min_element(candidates, {}, [&](const node_load* node) {
      return std::tuple{table.in_zone_of(*node, voters), !has(group.voters(), node->id()),
                        node->record->is_down()};
    });
    voters = with(std::move(voters), (*best)->id());
    candidates.erase(best);
  }
  return voters;
}

}  // namespace

raft::expected<node_id, wait_reason> choose_target(load_table& table, const group_load& shard,
                                                   const node_list& staying,
                                                   std::optional<move_reason> reason) {
  // Waiting for the best node costs time, but overloading another one costs a second move.
  const auto rank_of = [&](const node_load& node) {
    const bool can_start = reason && !is_at_limit(node.moves, *reason) &&
                           node.load_per_weight() < table.mean_load_per_weight();
    return std::tuple{table.in_zone_of(node, staying), !can_start,
                      node.load_per_weight(shard.load)};
  };
  const node_load* best = nullptr;
  std::tuple<std::size_t, bool, double> best_rank;
  auto why_none = wait_reason::no_spare_node;
  table.targets_examined += table.nodes().size();
  for (const auto& node : table.nodes()) {
    if (has(staying, node.id()) || has(shard.voters(), node.id())) continue;
    const auto rank = rank_of(node);
    if (best != nullptr && rank >= best_rank) continue;
    if (const auto obstacle = obstacle_of(table.state(), node, shard, staying)) {
      why_none = std::max(why_none, *obstacle);
    } else {
      best = &node;
      best_rank = rank;
    }
  }
  if (best == nullptr) return raft::unexpected{why_none};
  return best->id();
}

node_id choose_source(const load_table& table, const group_load& shard, const node_list& voters) {
  return *std::ranges::max_element(voters, {}, [&](node_id id) {
    const auto& node = table.node(id);
    return std::tuple{node.is_lost,
                      node.is_draining,
                      table.state().is_misplaced(shard.record->app, id, voters),
                      node.record->is_down(),
                      table.in_zone_of(node, voters),
                      node.load_per_weight()};
  });
}

voter_choice resized_voters(load_table& table, const group_load& shard, std::size_t count,
                            std::optional<move_reason> reason) {
  auto voters = shard.voters();
  while (voters.size() > count) std::erase(voters, choose_source(table, shard, voters));
  while (voters.size() < count) {
    const auto target = choose_target(table, shard, voters, reason);
    if (!target) return raft::unexpected{target.error()};
    voters = with(std::move(voters), *target);
  }
  return voters;
}

voter_choice spread_voters(const load_table& table, const group_load& group) {
  const auto candidates = candidate_voters(table, group);
  if (candidates.size() < 3) return raft::unexpected{wait_reason::no_spare_node};
  if (candidates.size() >= 5) {
    std::set<std::size_t> zones;
    for (const auto* node : candidates) zones.insert(node->zone);
    auto five = pick_over_zones(table, group, candidates, 5);
    const bool has_majority_zone = std::ranges::any_of(
        five, [&](node_id id) { return table.in_zone_of(table.node(id), five) >= 3; });
    if (zones.size() < 3 || !has_majority_zone) return five;
  }
  return pick_over_zones(table, group, candidates, 3);
}

namespace {

voter_choice repaired_shard(load_table& table, const group_load& group, move_reason reason) {
  if (reason == move_reason::missing_voter) return resized_voters(table, group, 3, reason);
  const auto& app = group.record->app;
  const auto replicas = table.state().replicas_of(app);
  if (group.voters().size() > replicas) return resized_voters(table, group, replicas, reason);
  const node_id source = choose_source(table, group, group.voters());
  const auto must_go = [&](node_id id) {
    return table.node(id).must_be_vacated() || table.state().is_misplaced(app, id, group.voters());
  };
  // Otherwise only a learner is affected, and any move of a shard drops its learners.
  if (!must_go(source)) return group.voters();
  auto staying = without(group.voters(), source);
  const auto target = choose_target(table, group, staying, reason);
  if (target) return with(std::move(staying), *target);
  const bool drops_learner = !table.node(source).must_be_vacated() &&
                             std::ranges::any_of(group.record->desired.learners, must_go);
  return drops_learner ? voter_choice(group.voters()) : raft::unexpected{target.error()};
}

}  // namespace

voter_choice repaired_voters(load_table& table, const group_load& group, move_reason reason) {
  auto voters = group.record->is_placed() ? repaired_shard(table, group, reason)
                                          : spread_voters(table, group);
  if (voters) return voters;
  auto fewer = without_given_up(table.state(), group.voters());
  if (fewer == group.voters()) return voters;
  return fewer;
}

}  // namespace troupe::placement
