// What the operator does wrong, and what goes wrong around it.
#include <algorithm>
#include <memory>

#include "tests/simulation/operations/world.hpp"

namespace troupe::simulation::operations {

// ---- flags ------------------------------------------------------------------------------------

void world::start_with_any_flags(machine& m) {
  auto& random = cluster_.random;
  const bool is_founder = std::ranges::count(cluster_.founders, m.id) != 0;
  // The list that the cluster began with, or the one that it is growing into.
  m.given.members = is_founder && !random.one_in(6) ? cluster_.founders : all_ids();
  m.given.joins = random.one_in(is_founder ? 8 : 2);
  m.given.begins_incomplete = random.one_in(2);
  cluster_.start(m);
}

/// The skipped node arrives after all while another is partitioned, and then loses its disk.
void world::begin_incomplete() {
  auto& skipped = cluster_.node(cluster_.founders.back());
  for (const auto id : cluster_.founders) {
    auto& m = cluster_.node(id);
    m.given = {.members = cluster_.founders, .joins = false, .begins_incomplete = true};
    if (&m != &skipped) cluster_.start(m);
  }
  for (std::uint32_t i = 0; i < timeout_ticks; ++i) cluster_.tick();
  cluster_.first_founder = nullptr;
  cluster_.node(cluster_.founders.front()).side = 1;
  cluster_.start(skipped);
  wait(4 * timeout_ticks);
  if (!can_lose(skipped.id)) return;
  lose(skipped);
  skipped.side = 1;
  cluster_.start(skipped);
  wait(4 * timeout_ticks);
}

void world::start_node() {
  for (int tries = 0; tries < 3; ++tries) {
    if (auto& m = any_node(); !m.running) return start_with_any_flags(m);
  }
}

void world::restart_node() {
  start_with_any_flags(any_node());
}

void world::stop_node() {
  cluster_.stop(any_node());
}

void world::partition() {
  for (auto& m : cluster_.machines) m.side = cluster_.random.one_in(3) ? 1 : 0;
  story_.strike(fault::partition, 0);
}

void world::want_other_role() {
  auto& random = cluster_.random;
  wanted_.at(any_node().id) = random.one_in(2)   ? role::voter
                              : random.one_in(3) ? role::learner
                                                 : role::none;
}

/// One node after the other gets the release that adds a group; now and then one is rolled back.
void world::roll_out() {
  if (needs_rescue_) return;
  auto& random = cluster_.random;
  for (auto count = random.between(1, 6); count > 0; --count) {
    auto& m = any_node();
    const bool has_release = !random.one_in(10);
    if (std::exchange(m.has_release, has_release) == has_release) continue;
    story_.note(happening::release_changed, m.address + 1, 0, has_release ? 1 : 0);
    start_with_any_flags(m);
  }
  // Nodes come and go while the group is being founded.
  wait(random.between(0, 2 * timeout_ticks));
  if (random.one_in(2)) want_other_role();
  if (random.one_in(2)) partition();
}

// ---- disks ------------------------------------------------------------------------------------

void world::lose_disk() {
  auto& m = any_node();
  if (!can_lose(m.id)) return;
  lose(m);
  m.side = cluster_.random.below(2);
  if (cluster_.random.one_in(2)) start_with_any_flags(m);
}

std::vector<raft::node_id> world::stable_voters() {
  const auto possible = cluster_.possible_configurations();
  if (needs_rescue_ || !lost_.empty() || possible.empty()) return {};
  const auto& peers = possible.front();
  const auto has_applied = [&](raft::node_id id) {
    const auto& m = cluster_.node(id);
    const bool has_second_group = cluster_.founded[1] || m.has_release;
    return cluster_.has_applied_configuration(m, 0) &&
           (!has_second_group || cluster_.has_applied_configuration(m, 1));
  };
  const bool is_stable = !peers.is_joint() &&
                         std::ranges::all_of(possible, [&](const auto& c) { return c == peers; }) &&
                         std::ranges::all_of(peers.voters, has_applied);
  return is_stable ? peers.voters : std::vector<raft::node_id>{};
}

void world::lose_majority() {
  auto voters = stable_voters();
  if (voters.size() < 2) return;
  for (auto count = (voters.size() + 1) / 2; count > 0; --count) {
    const auto victim = voters.begin() + cluster_.random.below(voters.size());
    auto& m = cluster_.node(*victim);
    voters.erase(victim);
    lose(m);
    start_with_any_flags(m);
  }
  needs_rescue_ = true;
}

/// A spare machine is tried out as a cluster of one, and may be added later with that data.
void world::start_foreign_node() {
  auto& m = any_node();
  const auto is_in = [&m](const auto& c) { return c.contains(m.id); };
  if (!can_lose(m.id) || std::ranges::any_of(cluster_.possible_configurations(), is_in) ||
      std::ranges::any_of(cluster_.machines,
                          [](const auto& each) { return each.disk.is_foreign; })) {
    return;
  }
  lose(m);
  m.disk.is_foreign = true;
  m.given = {.members = {m.id}};
  story_.note(happening::foreign_started, m.address + 1, 0);
  cluster_.start(m);
}

// ---- clones -----------------------------------------------------------------------------------

/// A copy of a voter runs beside it while the other nodes restart. There is no partition meanwhile:
/// a clone on each side of one is a documented limit.
void world::run_clone() {
  auto& random = cluster_.random;
  auto voters = stable_voters();
  if (voters.size() < 3) return;
  changes_members_ = false;
  pending_ = {};
  join_sides();
  for (const auto id : all_ids()) {
    auto& m = cluster_.node(id);
    // To a member that rejects it, any other node is on the far side of a partition.
    if (std::ranges::count(voters, id) == 0) {
      cluster_.stop(m);
    } else if (!m.running) {
      cluster_.start(m);
    }
  }
  wait(2 * timeout_ticks);
  const auto is_accepted = [&](const machine& m) {
    return std::ranges::all_of(voters, [&](raft::node_id id) {
      return id == m.id || cluster_.accepts(cluster_.node(id), m);
    });
  };
  if (std::ranges::all_of(voters, [&](auto id) { return is_accepted(cluster_.node(id)); })) {
    auto& original = cluster_.node(voters[random.below(voters.size())]);
    auto& clone =
        *std::ranges::find_if(cluster_.machines, [](const auto& m) { return m.id.is_none(); });
    std::erase(voters, original.id);
    clone.id = original.id;
    clone.given = original.given;
    clone.has_release = original.has_release;
    clone.disk = original.disk;
    for (auto& stored : clone.disk.replicas) stored.origin = raft::log_origin::moved;
    story_.note(happening::cloned, original.address + 1, 0, clone.address + 1);
    cluster_.start(clone);
    for (auto count = random.below(3); count > 0; --count) {
      wait(2 * timeout_ticks);
      cluster_.start(cluster_.node(voters[random.below(voters.size())]));
    }
    if (random.one_in(2)) {
      wait(2 * timeout_ticks);
      for (const auto id : voters) cluster_.start(cluster_.node(id));
    }
    wait(6 * timeout_ticks);
    require(is_accepted(original) || is_accepted(clone),
            "nodes converge on one process for a node id");
    const bool keeps_clone = is_accepted(clone);
    auto& loser = keeps_clone ? original : clone;
    cluster_.wipe(loser);
    cluster_.addresses.at(loser.id) = keeps_clone ? clone.address : original.address;
    loser.id = {};
    // The clone counts only once it has caught up.
    wait(3 * timeout_ticks);
  }
  changes_members_ = true;
}

// ---- messages ---------------------------------------------------------------------------------

/// A replica gets a message that the rules above it should have kept out. It may stop, and is then
/// restarted; it must not abort or take the message's word.
void world::send_stray_message() {
  const auto group = cluster_.random.below(group_count);
  auto& m = any_node();
  if (!m.running || !m.running->replicas.at(group).core) return;
  auto& r = m.running->replicas.at(group);
  cluster_.flush(m, group);
  const auto own = r.core->status();
  if (own.soft.leader.is_none() || own.commit.is_none()) return;
  const auto& log = m.disk.replicas.at(group).log;
  const raft::node_id stranger{9};
  raft::message stray{.from = stranger, .to = m.id, .term = own.hard.term, .body = {}};
  const auto index = next(own.last);
  const auto kind = cluster_.random.below(3);
  if (kind == 0) {
    raft::entry e{.term = stray.term,
                  .index = index,
                  .type = raft::entry_type::data,
                  .data = cluster_.unique_data(),
                  .peers = {}};
    stray.body =
        raft::append_request{.previous_index = own.last,
                             .previous_term = log.term_at(own.last),
                             .commit = index,
                             .entries = {std::make_shared<const raft::entry>(std::move(e))}};
  } else {
    // Older than the committed entries, or newer than its sender.
    stray.term = next(stray.term);
    const auto term = kind == 1 ? raft::term{} : next(stray.term);
    stray.body = raft::install_snapshot{
        .point = {.index = index, .term = term, .peers = raft::make_configuration({stranger})},
        .source = {}};
  }
  story_.note(happening::stray_message, m.address + 1, group, kind);
  r.may_conflict = true;
  r.core->step(std::move(stray));
  cluster_.flush(m, group);
  wait(cluster_.random.below(timeout_ticks));
  cluster_.start(m);
}

}  // namespace troupe::simulation::operations
