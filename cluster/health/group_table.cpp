#include "cluster/health/group_table.hpp"

#include <algorithm>
#include <iterator>
#include <tuple>

#include "cluster/health/checks.hpp"
#include "codec/group_name.hpp"

namespace troupe::health {
namespace {

std::vector<node_id> only_in(std::vector<node_id> nodes, const std::vector<node_id>& others) {
  std::erase_if(nodes, [&others](node_id id) { return std::ranges::count(others, id) > 0; });
  return nodes;
}

/// The leader's, or else the one with the longest log; null if no node reports a replica.
const replica_report* best_replica(const cluster_picture& cluster, const std::string& group) {
  const auto* best = cluster.leader_of(group);
  if (best != nullptr) return best;
  for (const auto* node : cluster.nodes()) {
    const auto* replica = lookup(node->replicas, group);
    if (replica != nullptr && (best == nullptr || best->last < replica->last)) best = replica;
  }
  return best;
}

/// An idle follower may still name a leader that is gone, so it is believed only about a node that
/// runs but has not reported.
node_id present_leader(const cluster_picture& cluster, const std::string& group,
                       const replica_report& best) {
  const bool is_unreported =
      cluster.find(best.leader) == nullptr && cluster.state_of(best.leader) == node_state::up;
  return cluster.leader_of(group) != nullptr || is_unreported ? best.leader : node_id{};
}

/// A node starts its replica of a new group within moments, or reports why it does not.
bool is_in_service(const cluster_picture& cluster, node_id id, const group_row& row) {
  const auto* node = cluster.find(id);
  if (node == nullptr) return cluster.state_of(id) == node_state::up && !cluster.is_outsider(id);
  if (cannot_write(*node) || node->unregistered.contains(row.name)) return false;
  const auto* replica = lookup(node->replicas, row.name);
  return replica == nullptr ? row.is_of_kind : !replica->is_impaired();
}

void add_members(group_row& row, const cluster_picture& cluster, const placed_group* placed,
                 const replica_report* best) {
  if (best != nullptr) {
    row.learners = best->peers.learners;
    row.voters = only_in(best->peers.members(), row.learners);
  }
  if (placed != nullptr && (cluster.placement().is_enabled || row.voters.empty())) {
    row.move_reason = placed->move_reason;
    row.arriving = placed->move_targets;
    row.voters = only_in(placed->possible_voters, row.arriving);
    row.leaving = only_in(row.voters, placed->voters);
    row.learners = only_in(only_in(row.learners, row.arriving), row.voters);
  }
  std::ranges::copy_if(row.voters, std::back_inserter(row.out_of_service),
                       [&](node_id id) { return !is_in_service(cluster, id, row); });
}

/// For a replica that has applied less than its leader has committed. That alone is usual in a busy
/// group, because nodes report at different moments. So a lag counts only within one report.
bool is_catching_up(const cluster_picture& cluster, const node_report& node, const group_row& row,
                    const replica_report& leader) {
  const auto* own = lookup(node.replicas, row.name);
  if (own == nullptr || own->applied.is_none()) return true;
  // A node names only the first few of a kind's groups that are not ready.
  if (cluster.is_unready(node, row.name) || cluster.is_unready(node, row.app)) return true;
  if (own->applied + entries_behind_max < own->commit) return true;
  const auto* progress = lookup(leader.progress, node.id);
  // A member that receives a snapshot has no match.
  return progress != nullptr &&
         (progress->match.is_none() || progress->match + entries_behind_max < leader.commit);
}

void add_leaders_view(group_row& row, const cluster_picture& cluster,
                      const replica_report& leader) {
  row.commit = leader.commit;
  const auto* leading = cluster.find(leader.leader);
  if (const auto* use = leading == nullptr ? nullptr : lookup(leading->quotas, row.name)) {
    row.quota = *use;
  }
  for (const auto* members : {&row.voters, &row.learners, &row.arriving}) {
    for (const auto id : *members) {
      const auto* node = cluster.find(id);
      if (node == nullptr || !is_in_service(cluster, id, row)) continue;
      const auto* own = lookup(node->replicas, row.name);
      const auto applied = own == nullptr ? raft::log_index{} : own->applied;
      if (applied < leader.commit && is_catching_up(cluster, *node, row, leader)) {
        row.catching_up[id] = raft::distance(applied, leader.commit);
      }
    }
  }
}

group_row row_of(const cluster_picture& cluster, const std::string& name) {
  const auto* placed = lookup(cluster.placement().groups, name);
  const auto* best = best_replica(cluster, name);
  group_row row{name, placed != nullptr ? placed->app : best->app};
  row.is_of_kind = is_kind(cluster, row.app);
  if (best != nullptr) row.leader = present_leader(cluster, name, *best);
  if (placed != nullptr) {
    row.bytes = placed->bytes;
    row.is_measured = !placed->leader.is_none();
    if (row.leader.is_none()) row.leader = placed->leader;
  }
  add_members(row, cluster, placed, best);
  if (const auto* leader = cluster.leader_of(name)) add_leaders_view(row, cluster, *leader);
  const bool is_new = best == nullptr || (best->is_electing && best->commit.is_none());
  row.is_leaderless = row.leader.is_none() && !(row.is_of_kind && is_new &&
                                                2 * row.out_of_service.size() < row.voters.size());
  row.has_missing_replica =
      !row.out_of_service.empty() || (placed != nullptr && placed->has_missing_replica);
  return row;
}

}  // namespace

std::vector<group_row> group_table(const cluster_picture& cluster) {
  std::vector<group_row> rows;
  for (const auto& name : cluster.all_groups()) {
    if (name == codec::directory_group_name) continue;
    auto row = row_of(cluster, name);
    // The directory decides which groups a kind has. Its nodes follow it a moment later.
    if (row.is_of_kind && !cluster.placement().groups.contains(name)) continue;
    rows.push_back(std::move(row));
  }
  std::ranges::sort(rows, {}, [](const group_row& row) {
    const bool is_shard = !row.app.empty() && !row.is_of_kind;
    return std::tuple{std::string_view(row.app), is_shard ? row.name.size() : 0,
                      std::string_view(row.name)};
  });
  return rows;
}

}  // namespace troupe::health
