// load_table: the planner's working copy of the cluster: each node's load as it will be once all
// moves in progress, and those planned so far, have finished. Independent of which moves are good.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <unordered_map>
#include <vector>

#include "cluster/placement/directory/records.hpp"
#include "cluster/placement/planner/plan.hpp"
#include "cluster/placement/planner/reports.hpp"

namespace troupe::placement {

struct group_load {
  const group_record* record = nullptr;
  const group_report* report = nullptr;  ///< null: it has no leader
  const app_record* app = nullptr;       ///< of a shard
  std::uint64_t bytes = 0;               ///< the average, if there is no report
  /// The mean of its shares of count and bytes, scaled so that the average shard has 1. Zero for a
  /// group that is on every node.
  double load = 0;
  bool is_planned = false;  ///< this plan already changes it, or a restore does
  bool is_small = false;

  [[nodiscard]] const node_list& voters() const { return record->desired.voters; }
};

struct node_load {
  const node_record* record = nullptr;
  const node_report* report = nullptr;  ///< null: it has not reported
  std::size_t zone = 0;                 ///< numbered from 0
  bool is_lost = false;
  bool is_draining = false;
  double load = 0;
  std::uint64_t incoming_bytes = 0;
  move_counts moves;
  std::vector<group_load*> shards;  ///< those it is a desired voter of, before this plan

  [[nodiscard]] node_id id() const { return record->id; }
  [[nodiscard]] bool must_be_vacated() const { return is_lost || is_draining; }
  /// Whether it may get a replica, a vote or a leader.
  [[nodiscard]] bool is_available() const {
    return report != nullptr && record->has_registered() && !record->is_down() && !is_draining;
  }
  [[nodiscard]] double load_per_weight(double added = 0) const {
    return (load + added) / record->description.weight;
  }
  /// Whether 20% of its disk stays free after the incoming replicas and one of `bytes`.
  [[nodiscard]] bool has_space_for(std::uint64_t bytes) const;
  /// Whether less than 5% is free. Far below 20%, so that a move does not cancel itself.
  [[nodiscard]] bool is_full() const;
};

/// Refers to the directory and the reports, which must outlive it.
class load_table {
 public:
  load_table(const directory& state, const cluster_reports& reports, std::uint64_t now_ms);
  load_table(const load_table&) = delete;
  load_table& operator=(const load_table&) = delete;

  [[nodiscard]] const directory& state() const { return *state_; }
  [[nodiscard]] std::uint64_t now_ms() const { return now_ms_; }
  /// Sorted by id.
  [[nodiscard]] std::span<const node_load> nodes() const { return nodes_; }
  [[nodiscard]] std::span<group_load> groups() { return groups_; }
  [[nodiscard]] const node_load& node(node_id id) const { return nodes_[index_of(id)]; }
  /// Over the nodes that are neither lost nor draining.
  [[nodiscard]] double mean_load_per_weight() const { return mean_load_per_weight_; }
  /// How many of `voters` are in the zone of `peer`.
  [[nodiscard]] std::size_t in_zone_of(const node_load& peer, const node_list& voters) const;

  /// Shifts the group's load from its desired voters to `voters`.
  void book(const group_load& group, const node_list& voters);
  /// Adds the move to the plan and books it. If a node is at its limit, adds a wait instead and
  /// returns false.
  bool try_move(group_load& group, const node_list& voters, move_reason reason, plan& out);

  std::uint64_t targets_examined = 0;

 private:
  [[nodiscard]] std::size_t index_of(node_id id) const;
  void add_nodes(const cluster_reports& reports);
  void add_groups(const cluster_reports& reports);
  void add_loads();

  const directory* state_;
  std::uint64_t now_ms_;
  std::unordered_map<node_id, std::size_t> indexes_;  ///< into `nodes_`
  std::vector<node_load> nodes_;
  std::vector<group_load> groups_;
  double mean_load_per_weight_ = 0;
  /// Then small groups get no higher limit, or their moves would never leave room for its move.
  bool has_waiting_large_group_ = false;
};

}  // namespace troupe::placement
