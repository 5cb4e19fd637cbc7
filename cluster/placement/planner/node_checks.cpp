#include "cluster/placement/planner/node_checks.hpp"

#include "cluster/placement/directory/move_limits.hpp"
#include "cluster/placement/planner/load_table.hpp"
#include "cluster/placement/planner/voter_choice.hpp"

namespace troupe::placement {
namespace {

std::vector<wait> cluster_obstacles(const directory& state) {
  if (state.mode == placement_mode::disabled) return {{wait_reason::placement_disabled, {}, {}}};
  if (state.mode == placement_mode::paused) return {{wait_reason::placement_paused, {}, {}}};
  if (is_half_down(state)) return {{wait_reason::half_down, {}, {}}};
  return {};
}

}  // namespace

raft::expected<drain_status, rejection> check_drain(const directory& state,
                                                    const cluster_reports& reports, node_id node,
                                                    std::uint64_t now_ms) {
  if (!state.nodes.contains(node)) {
    return raft::unexpected{rejection{rejection_code::unknown_node, node, {}}};
  }
  drain_status status;
  status.obstacles = cluster_obstacles(state);
  auto assumed = state;
  assumed.nodes.at(node).is_draining = true;
  load_table table(assumed, reports, now_ms);
  for (const auto& group : table.groups()) {
    const auto& record = *group.record;
    if (group.report != nullptr && group.report->leader == node) ++status.leaders_left;
    if (!(record.is_shard() ? record.counts_on(node) : has(record.possible_voters, node))) continue;
    ++status.groups_left;
    if (is_abandoned(assumed, record)) continue;
    if (group.report == nullptr) {
      status.obstacles.push_back({wait_reason::no_leader, record.id, node});
    } else if (record.desired.is_voter(node)) {
      // Booked, so that all replicas together must fit on the other disks.
      if (const auto voters = repaired_voters(table, group, move_reason::node_draining)) {
        table.book(group, *voters);
      } else {
        status.obstacles.push_back({voters.error(), record.id, node});
      }
    }
  }
  return status;
}

}  // namespace troupe::placement
