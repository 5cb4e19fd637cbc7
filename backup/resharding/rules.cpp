#include "backup/resharding/rules.hpp"

#include <algorithm>

namespace troupe::groups {

resharding_step next_resharding_step(const placement::resharding_record& attempt,
                                     const resharding_node& node) {
  using enum resharding_step;
  if (attempt.phase == placement::resharding_phase::cancelling && node.leads_directory) return thaw;
  if (attempt.phase != placement::resharding_phase::building) return wait;
  if (!node.lost.empty()) return cancel;
  if (!placement::has(attempt.awaited, node.self)) return wait;
  // An earlier report may commit at any time, so a node must not touch the states that it covers.
  return node.has_built ? report : build;
}

built_state fate_of_built_state(const placement::directory& state, raft::node_id self,
                                raft::group_id group, bool has_replica) {
  if (has_replica) return built_state::adopted;
  const auto plans_group = [group](const auto& one) {
    return one.second.phase == placement::resharding_phase::building &&
           std::ranges::count(one.second.shards, group, &placement::planned_shard::id) > 0;
  };
  const auto* record = placement::lookup(state.groups, group);
  const bool is_needed = record != nullptr ? record->counts_on(self)
                                           : std::ranges::any_of(state.reshardings, plans_group);
  return is_needed ? built_state::needed : built_state::unused;
}

resharding_cost estimate_resharding(const placement::resharding_record& attempt, raft::node_id node,
                                    std::span<const shard_size> old_shards) {
  constexpr std::uint64_t bytes_per_ms = 50'000;
  constexpr std::uint64_t rows_per_ms = 200;
  constexpr std::uint64_t start_ms = 3'000;  // mostly the first election
  constexpr std::uint64_t ms_per_shard = 50;
  const auto count = attempt.shards.size();
  shard_size read;
  for (std::size_t i = 0; i < old_shards.size(); ++i) {
    // All successors of an old shard have the same members.
    if (!attempt.shards[i * count / old_shards.size()].peers.contains(node)) continue;
    read = {read.bytes + old_shards[i].bytes, read.rows + old_shards[i].rows};
  }
  // Shards that merge are first sorted in a temporary database.
  const std::uint64_t passes = count < old_shards.size() ? 3 : 1;
  return {passes * read.bytes + read.bytes / 4,
          start_ms + count * ms_per_shard +
              passes * (read.bytes / bytes_per_ms + read.rows / rows_per_ms)};
}

}  // namespace troupe::groups
