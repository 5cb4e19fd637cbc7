// The stages that transfer leadership.
#include <algorithm>
#include <cstdint>
#include <unordered_map>
#include <utility>
#include <vector>

#include "cluster/placement/planner/stages.hpp"

namespace troupe::placement {
namespace {

/// How many groups each node will lead once the plan's transfers have happened.
class leader_counts {
 public:
  leader_counts(load_table& table, plan& out) : table_(&table), out_(&out) {
    for (const auto& group : table.groups()) {
      if (group.report != nullptr) ++nodes_[group.report->leader].led;
    }
    for (const auto& transfer : out.transfers) count(transfer);
  }

  std::uint32_t led_by(node_id node) { return nodes_[node].led; }

  /// Of the voters that could take over, one with the highest election priority that leads the
  /// fewest groups; none if there is no such voter.
  node_id successor(const group_load& group) {
    node_id best;
    if (is_busy(group.report->leader)) return best;
    const auto rank = [this](node_id id) { return std::pair{-priority_of(id), led_by(id)}; };
    for (const node_id id : group.voters()) {
      if (can_take_over(id, group) && (best.is_none() || rank(id) < rank(best))) best = id;
    }
    return best;
  }

  [[nodiscard]] int priority_of(node_id node) const {
    const auto* report = table_->node(node).report;
    return report != nullptr ? report->election_priority : 0;
  }

  void transfer(const group_load& group, node_id to, transfer_reason reason) {
    out_->transfers.push_back({group.record->id, group.report->leader, to, reason});
    count(out_->transfers.back());
  }

 private:
  struct counts {
    std::uint32_t led = 0;
    std::uint32_t transfers = 0;
  };

  bool is_busy(node_id node) { return nodes_[node].transfers >= transfers_per_node_max; }

  bool can_take_over(node_id id, const group_load& group) {
    const auto& node = table_->node(id);
    const auto& report = *group.report;
    return id != report.leader && !is_busy(id) && node.is_available() && !node.is_full() &&
           report.peers.is_voter(id) && has(report.caught_up, id) &&
           !std::ranges::binary_search(node.report->unfit_to_lead, group.record->id);
  }

  void count(const leader_transfer& transfer) {
    --nodes_[transfer.from].led;
    ++nodes_[transfer.from].transfers;
    ++nodes_[transfer.to].led;
    ++nodes_[transfer.to].transfers;
  }

  const load_table* table_;
  plan* out_;
  std::unordered_map<node_id, counts> nodes_;
};

}  // namespace

void move_leaders_off_draining_nodes(load_table& table, plan& out) {
  if (std::ranges::none_of(table.nodes(), &node_load::is_draining)) return;
  leader_counts leaders(table, out);
  for (const auto& group : table.groups()) {
    if (group.report == nullptr || !table.node(group.report->leader).is_draining) continue;
    // A new leader would start the move's snapshot again. One that leaves hands over by itself.
    if (group.record->move) continue;
    const node_id to = leaders.successor(group);
    if (!to.is_none()) leaders.transfer(group, to, transfer_reason::node_draining);
  }
}

void balance_leaders(load_table& table, plan& out, bool compares_counts) {
  leader_counts leaders(table, out);
  // Every node's readiness depends on the groups that are on every node, so those go last.
  // Otherwise each few sign-ups would make the directory change its leader.
  std::vector<const group_load*> in_turn;
  in_turn.reserve(table.groups().size());
  for (const auto& group : table.groups()) in_turn.push_back(&group);
  std::ranges::stable_partition(in_turn, [](auto* each) { return each->record->is_placed(); });
  for (const auto* next : in_turn) {
    const auto& group = *next;
    if (group.report == nullptr || group.is_planned || !group.record->is_converged) continue;
    const node_id from = group.report->leader;
    if (table.node(from).is_draining) continue;
    const node_id to = leaders.successor(group);
    if (to.is_none()) continue;
    // At equal priority, the successor must lead at least 2 groups fewer, and over 5% fewer.
    const auto led = leaders.led_by(from);
    const int gain = leaders.priority_of(to) - leaders.priority_of(from);
    const bool leads_fewer = leaders.led_by(to) < led - std::max(led / 20, 1U);
    if (gain > 0 || (gain == 0 && compares_counts && leads_fewer)) {
      leaders.transfer(group, to, transfer_reason::leader_count);
    }
  }
}

}  // namespace troupe::placement
