#include "cluster/placement/planner/node_checks.hpp"

#include <map>

#include "cluster/placement/directory/move_limits.hpp"
#include "cluster/placement/planner/load_table.hpp"
#include "cluster/placement/planner/voter_choice.hpp"

namespace troupe::placement {
namespace {

std::vector<wait> cluster_obstacles(const directory& state, const node_record& draining) {
  if (state.mode == placement_mode::every_node) return {{wait_reason::placement_disabled, {}, {}}};
  if (state.mode == placement_mode::paused) return {{wait_reason::placement_paused, {}, {}}};
  if (is_half_down(state) && !draining.is_given_up()) return {{wait_reason::half_down, {}, {}}};
  return {};
}

/// A node that was just added or replaced. It responds, and can take replicas once it has
/// registered.
std::optional<node_id> starting_node(const directory& state, const cluster_reports& reports) {
  for (const auto& [id, node] : state.nodes) {
    if (!node.has_registered() && !node.is_draining && reports.nodes.contains(id)) return id;
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::vector<set_down>> health_changes(const directory& state,
                                                    const cluster_reports& reports) {
  std::size_t reporters = 0;
  std::map<node_id, std::size_t> complaints;
  for (const auto& [id, report] : reports.nodes) {
    if (!state.nodes.contains(id)) continue;
    ++reporters;
    for (const node_id other : report.unreachable) ++complaints[other];
  }
  std::size_t expected = 0;
  std::vector<set_down> changes;
  for (const auto& [id, node] : state.nodes) {
    const bool is_down = 2 * complaints[id] > reporters;
    if (!is_down || !node.is_draining || reports.nodes.contains(id)) ++expected;
    if (is_down != node.is_down()) changes.push_back({id, is_down});
  }
  if (2 * reporters <= expected) return std::nullopt;
  return changes;
}

raft::expected<drain_status, rejection> check_drain(const directory& state,
                                                    const cluster_reports& reports, node_id node,
                                                    std::uint64_t now_ms) {
  if (!state.nodes.contains(node)) {
    return raft::unexpected{rejection{rejection_code::unknown_node, node, {}}};
  }
  auto assumed = state;
  auto& draining = assumed.nodes.at(node);
  draining.is_draining = true;
  // The planner records these a little later, and some only once the node is draining.
  for (const auto& change : health_changes(assumed, reports).value_or(std::vector<set_down>{})) {
    assumed.nodes.at(change.node).down_since_ms =
        change.is_down ? std::optional(now_ms) : std::nullopt;
  }
  drain_status status;
  status.obstacles = cluster_obstacles(assumed, draining);
  load_table table(assumed, reports, now_ms);
  const auto starting = starting_node(assumed, reports);
  for (const auto& group : table.groups()) {
    const auto& record = *group.record;
    if (group.report != nullptr && group.report->leader == node) ++status.leaders_left;
    if (!(record.is_placed() ? record.counts_on(node) : has(record.possible_voters, node))) {
      continue;
    }
    ++status.groups_left;
    if (is_abandoned(assumed, record)) {
      // The nodes that have its processor may only be cut off.
      if (is_half_down(assumed)) {
        status.obstacles.push_back({wait_reason::half_down, record.id, node});
      }
    } else if (group.report == nullptr) {
      status.obstacles.push_back({wait_reason::no_leader, record.id, node});
    } else if (record.desired.is_voter(node)) {
      // Booked, so that all replicas together must fit on the other disks.
      if (const auto voters = repaired_voters(table, group, move_reason::node_draining)) {
        table.book(group, *voters);
      } else if (starting) {
        status.obstacles.push_back({wait_reason::too_few_reports, record.id, *starting});
      } else {
        status.obstacles.push_back({voters.error(), record.id, node});
      }
    }
  }
  return status;
}

}  // namespace troupe::placement
