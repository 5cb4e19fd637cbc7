// The checks after the faults have ended: the placement converges, and then rests.
#include <algorithm>

#include "tests/cluster/placement/simulation/world.hpp"

namespace troupe::placement::testing {

/// Whether the planner will have more to do once time has passed.
bool world::is_waiting() const {
  return std::ranges::any_of(last_plan_.waits, [&](const wait& one) {
    return one.reason == wait_reason::cooldown || one.reason == wait_reason::too_few_reports ||
           (one.reason == wait_reason::node_down &&
            !state().is_lost(state().nodes.at(one.node), now_ms() - 5'000));
  });
}

void world::settle(std::uint64_t rounds_max) {
  for (; rounds_max > 0 && found == violation::none; --rounds_max) {
    run();
    if (!busy_.empty() || !last_plan_.changes_nothing()) continue;
    if (!is_waiting()) break;
    skip(minute_ms);
  }
  const bool are_all_converged =
      std::ranges::all_of(groups_, [&](const auto& group) { return has_converged(group.second); });
  if (rounds_max == 0 || !are_all_converged) violate(violation::not_converged);
}

bool world::has_converged(const model_group& group) const {
  const auto* record = lookup(state().groups, group.id);
  for (const auto& [id, replica] : group.replicas) {
    if (!nodes_.at(id).is_up || !state().nodes.contains(id)) continue;
    const bool is_desired = record != nullptr && record->desired.contains(id);
    if (replica.stored.created.has_value() != is_desired) return false;
    if (record != nullptr && record->retiring.contains(id)) return false;
  }
  if (record == nullptr) return true;
  if (!record->is_converged || group.committed.peers != record->desired) return false;

  std::set<std::string> zones_used;
  for (const node_id id : record->desired.voters) {
    if (!nodes_.at(id).is_up || state().nodes.at(id).is_draining) return false;
    if (state().is_misplaced(record->app, id, record->desired.voters)) return false;
    zones_used.insert(state().nodes.at(id).description.zone);
  }
  const auto replicas = state().replicas_of(record->app);
  if (record->is_placed() && record->desired.members().size() != replicas) return false;
  // Zones are corrected only while all nodes are up.
  if (state().down_count() > 0 || zones_used.size() == record->desired.voters.size()) return true;
  return std::ranges::all_of(state().nodes, [&](const auto& node) {
    return node.second.is_draining || nodes_.at(node.first).is_disk_full ||
           state().is_misplaced(record->app, node.first) ||
           zones_used.contains(node.second.description.zone);
  });
}

void world::fluctuate(std::uint32_t noise_percent) {
  for (const auto& [id, group] : groups_) {
    auto* report = lookup(reports_.groups, id);
    if (report == nullptr) continue;
    const auto percent = options_.bug == planted_bug::reports_growth_as_size
                             ? (random.one_in(4) ? 400 : 0)
                             : random.between(100 - noise_percent, 100 + noise_percent);
    report->bytes = group.bytes * percent / 100;
  }
}

void world::rest(std::uint32_t noise_percent) {
  const auto before = moves + transfers;
  for (int step = 0; step < 20; ++step) {
    skip(2 * minute_ms);
    fluctuate(noise_percent);
    run();
  }
  if (moves + transfers != before) violate(violation::moved_at_rest);
}

}  // namespace troupe::placement::testing
