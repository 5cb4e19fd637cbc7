#include "cluster/placement/planner/planner.hpp"

#include <algorithm>
#include <utility>

#include "cluster/placement/planner/app_plan.hpp"
#include "cluster/placement/planner/load_table.hpp"
#include "cluster/placement/planner/node_checks.hpp"
#include "cluster/placement/planner/stages.hpp"
#include "cluster/placement/planner/voter_choice.hpp"

namespace troupe::placement {
namespace {

/// Loads are not comparable while a node is down or has not reported.
bool may_balance(const load_table& table, plan& out) {
  const auto waits = out.waits.size();
  for (const auto& node : table.nodes()) {
    if (node.record->is_down()) {
      out.waits.push_back({wait_reason::node_down, {}, node.id()});
    } else if (node.report == nullptr) {
      out.waits.push_back({wait_reason::too_few_reports, {}, node.id()});
    }
  }
  return out.waits.size() == waits;
}

}  // namespace

plan make_plan(const directory& state, const cluster_reports& reports, std::uint64_t now_ms) {
  plan out;
  auto health = health_changes(state, reports);
  if (!health) {
    out.waits.push_back({wait_reason::too_few_reports, {}, {}});
    return out;
  }
  out.health = std::move(*health);
  // `apply` judges moves by the recorded health, so that is corrected first.
  if (!out.health.empty()) return out;
  if (state.mode != placement_mode::running) {
    const bool is_paused = state.mode == placement_mode::paused;
    out.waits.push_back(
        {is_paused ? wait_reason::placement_paused : wait_reason::placement_disabled, {}, {}});
    return out;
  }

  load_table table(state, reports, now_ms);
  cancel_stuck_moves(table, out);
  plan_repairs(table, out);
  move_leaders_off_draining_nodes(table, out);
  const bool balances = may_balance(table, out);
  if (balances) {
    plan_layout(table, out);
    plan_load(table, out);
  }
  balance_leaders(table, out, balances);
  out.targets_examined = table.targets_examined;
  return out;
}

voter_lists place_new_groups(const directory& state, const cluster_reports& reports,
                             const app_record& app, std::size_t count, std::uint64_t now_ms) {
  if (state.mode == placement_mode::every_node) return std::vector(count, default_voters(state));
  load_table table(state, reports, now_ms);
  group_record record;
  record.app = app.name;
  group_load shard;
  shard.record = &record;
  shard.app = &app;
  shard.load = 1;  // it is assumed to grow like the others

  // Repair adds the missing voters when there are nodes for them.
  node_list hosts;
  for (const auto& node : table.nodes()) {
    if (node.is_available() && node.record->can_host(app)) hosts.push_back(node.id());
  }
  const auto voter_count =
      std::clamp<std::size_t>(capacity_for(state.layout_of(app.name), state, hosts),
                              hosts_needed(state, app.name), state.replicas_of(app.name));

  std::vector<node_list> shards;
  while (shards.size() < count) {
    auto voters = resized_voters(table, shard, voter_count, std::nullopt);
    if (!voters) return raft::unexpected{voters.error()};
    table.book(shard, *voters);
    shards.push_back(std::move(*voters));
  }
  return shards;
}

}  // namespace troupe::placement
