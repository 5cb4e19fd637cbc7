#include "cluster/placement/planner/load_table.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "cluster/placement/directory/move_limits.hpp"
#include "raft/invariant.hpp"

namespace troupe::placement {

bool node_load::has_space_for(std::uint64_t bytes) const {
  return report != nullptr && report->free_bytes >= report->disk_bytes / 5 + incoming_bytes + bytes;
}

bool node_load::is_full() const {
  return report != nullptr && report->free_bytes < report->disk_bytes / 20;
}

load_table::load_table(const directory& state, const cluster_reports& reports, std::uint64_t now_ms)
    : state_(&state), now_ms_(now_ms) {
  add_nodes(reports);
  add_groups(reports);
  add_loads();
}

void load_table::add_nodes(const cluster_reports& reports) {
  std::map<std::string, std::size_t> zones;
  for (const auto& [id, record] : state_->nodes) {
    indexes_[id] = nodes_.size();
    auto& added = nodes_.emplace_back();
    added.record = &record;
    added.report = lookup(reports.nodes, id);
    added.zone = zones.try_emplace(record.description.zone, zones.size()).first->second;
    added.is_lost = state_->is_lost(record, now_ms_);
    added.is_draining = record.is_draining;
    added.moves = record.moves;
  }
}

void load_table::add_groups(const cluster_reports& reports) {
  std::uint64_t reported_bytes = 0;
  std::uint64_t reported_shards = 0;
  groups_.reserve(state_->groups.size());
  for (const auto& [id, record] : state_->groups) {
    auto& added = groups_.emplace_back();
    added.record = &record;
    added.report = lookup(reports.groups, id);
    // A report can outlive the node that sent it.
    if (added.report != nullptr && !indexes_.contains(added.report->leader)) {
      added.report = nullptr;
    }
    added.is_planned = state_->must_stay(id, now_ms_);
    if (!record.is_placed()) continue;
    added.app = &state_->apps.at(record.app);
    if (added.report == nullptr) continue;
    added.is_small = added.app->is_kind() && added.report->bytes < reports.small_bytes;
    reported_bytes += added.report->bytes;
    ++reported_shards;
  }
  const auto mean_bytes = reported_bytes / std::max<std::uint64_t>(reported_shards, 1);
  const auto margin = std::max<std::uint64_t>(reports.size_error_bytes, 1);
  for (auto& group : groups_) {
    if (!group.record->is_placed()) continue;
    group.bytes = group.report != nullptr ? group.report->bytes : mean_bytes;
    const double size =
        static_cast<double>(group.bytes + margin) / static_cast<double>(mean_bytes + margin);
    group.load = (1 + size) / 2;
  }
}

void load_table::add_loads() {
  for (auto& group : groups_) {
    if (!group.record->is_placed()) continue;
    for (const node_id id : group.voters()) {
      auto& voter = nodes_[index_of(id)];
      voter.load += group.load;
      voter.shards.push_back(&group);
      if (group.record->move && !has(group.record->settled_voters, id)) {
        voter.incoming_bytes += group.bytes;
      }
    }
  }
  double load = 0;
  double weight = 0;
  for (const auto& one : nodes_) {
    load += one.load;
    if (!one.must_be_vacated()) weight += one.record->description.weight;
  }
  mean_load_per_weight_ = load / std::max(weight, 1.0);
}

std::size_t load_table::index_of(node_id id) const {
  const auto found = indexes_.find(id);
  RAFT_CHECK(found != indexes_.end(), "a placement names only registered nodes");
  return found->second;
}

std::size_t load_table::in_zone_of(const node_load& peer, const node_list& voters) const {
  return std::ranges::count_if(voters, [&](node_id id) { return node(id).zone == peer.zone; });
}

void load_table::book(const group_load& group, const node_list& voters) {
  for (const node_id id : group.voters()) {
    if (!has(voters, id)) nodes_[index_of(id)].load -= group.load;
  }
  for (const node_id id : voters) {
    if (has(group.voters(), id)) continue;
    auto& target = nodes_[index_of(id)];
    target.load += group.load;
    if (!group.record->counts_on(id)) target.incoming_bytes += group.bytes;
  }
}

bool load_table::try_move(group_load& group, const node_list& voters, move_reason reason,
                          plan& out) {
  const auto& record = *group.record;
  auto involved = nodes_of_move(*state_, record, voters, now_ms_);
  std::erase_if(involved, [&](node_id id) { return holds_slot(record, id, reason); });
  const bool is_small = group.is_small && !has_waiting_large_group_;
  for (const node_id id : involved) {
    if (is_at_limit(node(id).moves, reason, is_small)) {
      has_waiting_large_group_ = has_waiting_large_group_ || !group.is_small;
      out.waits.push_back({wait_reason::move_limit, record.id, id});
      return false;
    }
  }
  for (const node_id id : involved) ++count_of(nodes_[index_of(id)].moves, reason);
  book(group, voters);
  group.is_planned = true;
  out.moves.push_back({record.id, record.generation, voters, reason, is_small});
  return true;
}

}  // namespace troupe::placement
