#include "tests/simulation/operations/world.hpp"

#include <algorithm>

namespace troupe::simulation::operations {

namespace {

/// A tick here costs about as much as this many steps of the protocol simulation.
constexpr std::uint64_t steps_per_tick = 160;
constexpr std::uint32_t repair_rounds_max = 100;

}  // namespace

world::world(std::uint64_t seed, const plan_changes& changes, std::size_t kept, std::FILE* out)
    : story_(kept, out),
      cluster_(seed, story_),
      mistakes_end_at_(changes.steps_max / steps_per_tick) {
  for (const auto id : all_ids()) {
    wanted_[id] = cluster_.random.one_in(2) ? role::voter : role::none;
  }
  for (const auto id : cluster_.founders) wanted_[id] = role::voter;
}

void world::run() {
  auto& random = cluster_.random;
  // Each seed has its own mix, so that some repeat a few mistakes many times.
  std::vector<void (world::*)()> actions{&world::start_node, &world::start_node, &world::start_node,
                                         &world::join_sides, &world::rescue};
  for (const auto action :
       {&world::restart_node, &world::stop_node, &world::partition, &world::want_other_role,
        &world::roll_out, &world::lose_disk, &world::lose_majority, &world::start_foreign_node,
        &world::run_clone, &world::send_stray_message}) {
    actions.insert(actions.end(), random.below(3), action);
  }
  if (cluster_.founders.size() > 1 && random.one_in(8)) begin_incomplete();
  for (const auto id : cluster_.founders) {
    if (!cluster_.node(id).running && !random.one_in(5)) start_with_any_flags(cluster_.node(id));
  }
  const auto pause_max = random.one_in(2) ? timeout_ticks : 3 * timeout_ticks;
  while (cluster_.now < mistakes_end_at_) {
    wait(random.below(pause_max));
    (this->*actions[random.below(actions.size())])();
  }
  repair();
}

void world::wait(std::uint32_t ticks) {
  for (; ticks > 0; --ticks) {
    cluster_.tick();
    ambush();
    if (needs_rescue_ || !changes_members_) continue;
    release_lost_ids();
    for (std::uint32_t group = 0; group < group_count; ++group) change_members(group);
  }
}

/// Partitions at the worst moments, which random timing alone would rarely hit.
void world::ambush() {
  auto* founder = std::exchange(cluster_.first_founder, nullptr);
  const bool has_late_joiner = std::exchange(cluster_.has_late_joiner, false);
  if (is_repairing_ || !changes_members_) return;
  if (founder != nullptr && cluster_.random.one_in(3)) {
    // One node alone knows of a founding, and is then given up.
    for (auto& m : cluster_.machines) m.side = &m == founder ? 1 : 0;
    wanted_.at(founder->id) = role::none;
  } else if (has_late_joiner && cluster_.random.one_in(3)) {
    // An empty node knows the founding but has no entries yet.
    for (auto& m : cluster_.machines) m.side = m.disk.replicas[0].log.last().is_none() ? 1 : 0;
  }
}

machine& world::any_node() {
  return cluster_.node(raft::node_id{1 + cluster_.random.below(cluster_.addresses.size())});
}

std::vector<raft::node_id> world::all_ids() const {
  std::vector<raft::node_id> ids;
  ids.reserve(cluster_.addresses.size());
  for (const auto& [id, address] : cluster_.addresses) ids.push_back(id);
  return ids;
}

void world::join_sides() {
  for (auto& m : cluster_.machines) m.side = 0;
}

/// The documented procedures, and nothing else, must make every node a voter of every group.
void world::repair() {
  story_.note(happening::healed, 0, 0);
  is_repairing_ = true;
  join_sides();
  rescue();
  const auto ids = all_ids();
  for (const auto id : ids) {
    auto& m = cluster_.node(id);
    const bool is_in_a_group = std::ranges::any_of(cluster_.possible_configurations(),
                                                   [id](const auto& c) { return c.contains(id); });
    if (m.disk.is_foreign || (cluster_.founded[0] && !is_in_a_group)) lose(m);
    wanted_[id] = role::voter;
    const bool is_founder = !cluster_.founded[0] && std::ranges::count(cluster_.founders, id) != 0;
    if (!m.running || !m.has_release || !cluster::has_history(m)) {
      m.given = {.members = is_founder ? cluster_.founders : ids, .joins = !is_founder};
      m.has_release = true;
      cluster_.start(m);
    }
  }
  for (std::uint32_t round = 1; round <= repair_rounds_max; ++round) {
    wait(timeout_ticks);
    if (is_repaired()) return story_.note(happening::settled, 0, 0);
    // A node that rejects the leader because of an outdated record learns better from another one.
    for (std::uint32_t group = 0; group < group_count && round % 8 == 0; ++group) {
      if (auto* leader = cluster_.leader_of(group)) {
        std::ignore = leader->running->replicas.at(group).core->transfer_leadership(any_node().id);
      }
    }
    if (round % 32 == 0) replace_outdated_node();
  }
  violated("after the repairs every node votes in every group and has all acknowledged entries");
}

/// A node that was down while all its known peers were replaced rejects every leader: replace it.
void world::replace_outdated_node() {
  const auto* leader = cluster_.leader_of(0);
  for (const auto id : all_ids()) {
    auto& m = cluster_.node(id);
    if (leader == nullptr || leader == &m || cluster::admits(m, *leader) || !can_lose(id)) continue;
    lose(m);
    m.given = {.members = all_ids(), .joins = true};
    return cluster_.start(m);
  }
}

bool world::is_repaired() {
  const auto ids = all_ids();
  if (stable_voters() != ids) return false;
  const std::array acknowledged{cluster_.chosen[0].size(), cluster_.chosen[1].size()};
  wait(timeout_ticks);
  return std::ranges::all_of(ids, [&](raft::node_id id) {
    const auto& replicas = cluster_.node(id).disk.replicas;
    return replicas[0].applied.value() >= acknowledged[0] &&
           replicas[1].applied.value() >= acknowledged[1];
  });
}

}  // namespace troupe::simulation::operations
