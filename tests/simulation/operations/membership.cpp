// The operator's membership changes: each group is moved, one change at a time, towards the roles
// that the operator wants, without regard to which nodes are up.
#include <algorithm>

#include "raft/rescue.hpp"
#include "tests/simulation/operations/world.hpp"

namespace troupe::simulation::operations {

void world::lose(machine& m) {
  cluster_.wipe(m);
  if (std::ranges::count(lost_, m.id) == 0) lost_.push_back(m.id);
  pending_ = {};
}

bool world::can_lose(raft::node_id id) {
  auto away = lost_;
  away.push_back(id);
  // A node that missed a replacement rejects the new node until a leader that it accepts informs
  // it. A copy that has not caught up waits for every voter.
  for (const auto stale : all_ids()) {
    for (const auto& stored : cluster_.node(stale).disk.replicas) {
      if (stored.origin != raft::log_origin::own) away.push_back(stale);
    }
    for (const auto& [peer, known] : cluster_.node(stale).disk.peers) {
      if (known.storage != 0 && known.added < cluster_.additions[peer]) away.push_back(stale);
    }
  }
  // A skipped initial member without entries looks like a lost disk, and elects no leader.
  for (std::uint32_t group = 0; group < group_count; ++group) {
    for (const auto& founding : cluster_.possible_foundings(group)) {
      for (const auto& member : founding.members) {
        const auto& disk = cluster_.node(member.id).disk;
        if (member.storage != disk.storage && disk.replicas.at(group).log.last().is_none()) {
          away.push_back(member.id);
        }
      }
    }
  }
  return !cluster_.chosen[0].empty() && !needs_rescue_ &&
         std::ranges::all_of(cluster_.possible_configurations(),
                             [&](const auto& c) { return raft::has_quorum_without(c, away); });
}

/// As `troupectl member replace`: a node is added again only after it has left every group.
void world::release_lost_ids() {
  if (lost_.empty() || !cluster_.random.one_in(4)) return;
  const auto possible = cluster_.possible_configurations();
  std::erase_if(lost_, [&](raft::node_id id) {
    if (std::ranges::any_of(possible, [id](const auto& c) { return c.contains(id); })) return false;
    ++cluster_.additions[id];
    return true;
  });
}

raft::configuration_change world::next_change(const raft::configuration& peers) {
  using raft::change_kind;
  raft::configuration_change change;
  for (int draws = cluster_.random.one_in(3) ? 4 : 1; draws > 0; --draws) {
    const auto& m = any_node();
    const auto has = peers.is_voter(m.id)     ? role::voter
                     : peers.is_learner(m.id) ? role::learner
                                              : role::none;
    auto wanted = std::ranges::count(lost_, m.id) != 0 ? role::none : wanted_.at(m.id);
    if (has == role::none || m.disk.is_foreign) wanted = std::min(wanted, role::learner);
    if (has == wanted || std::ranges::count(change.changes, m.id, &raft::member_change::id) != 0) {
      continue;
    }
    const auto kind = wanted == role::none      ? change_kind::remove
                      : wanted == role::learner ? change_kind::add_learner
                                                : change_kind::add_voter;
    change.changes.push_back({.kind = kind, .id = m.id});
  }
  return change;
}

void world::change_members(std::uint32_t group) {
  auto* leader = cluster_.leader_of(group);
  auto& pending = pending_.at(group);
  if (leader == nullptr) return pending.reset();
  auto& core = *leader->running->replicas.at(group).core;
  if (!pending || pending->leader != leader || pending->term != core.soft().term) {
    pending.reset();
    auto change = next_change(core.peers());
    if (change.changes.empty() || core.refuse_change(change)) return;
    pending = {.leader = leader,
               .term = core.soft().term,
               .change = std::move(change),
               .poll = core.poll_members(),
               .asked_at = cluster_.now};
  }
  const auto target = raft::next_configuration(core.peers(), pending->change);
  if (!target) return pending.reset();
  const auto check = core.check_poll(pending->poll, *target);
  if (check.result == raft::vote_result::pending) return;
  if (check.result == raft::vote_result::lost) {
    story_.note(happening::change_without_majority, leader->address + 1, group);
  } else {
    if (target->voters != core.peers().voters) {
      cluster_.check_change(*leader, *target, pending->asked_at);
    }
    pending->change.context = cluster_.book_of(*leader, *target);
    if (core.propose_configuration(pending->change)) {
      story_.note(happening::change_proposed, leader->address + 1, group,
                  pending->change.changes.front().id.value(), target->voters.size());
    }
    cluster_.flush(*leader, group);
  }
  pending.reset();
}

/// As `troupectl rescue`: the survivor with the most complete log continues without the lost nodes.
void world::rescue() {
  if (!std::exchange(needs_rescue_, false)) return;
  for (std::uint32_t group = 0; group < group_count && cluster_.founded.at(group); ++group) {
    const auto log_of = [&](raft::node_id id) -> log_image& {
      return cluster_.node(id).disk.replicas.at(group).log;
    };
    auto survivors = all_ids();
    std::erase_if(survivors, [&](raft::node_id id) {
      return std::ranges::count(lost_, id) != 0 || cluster_.node(id).disk.is_foreign;
    });
    auto& best = cluster_.node(std::ranges::max(survivors, {}, [&](raft::node_id id) {
      const auto& log = log_of(id);
      return std::tuple(log.term_at(log.last()), log.last(), log.peers_at(log.last()).is_voter(id));
    }));
    cluster_.stop(best);
    cluster_.forget_beyond(best, group);
    auto& log = log_of(best.id);
    const auto peers = raft::survivors_of(log.peers_at(log.last()), lost_, best.id);
    constexpr std::uint64_t leap_count = 3;  // the model keeps something for each index
    log.perform(raft::forced_configuration(log.hard(), log.last(), log.last() + leap_count, peers,
                                           cluster_.book_of(best, peers)));
    story_.note(happening::rescued, best.address + 1, group, peers.voters.size());
    cluster_.start(best);
  }
}

}  // namespace troupe::simulation::operations
