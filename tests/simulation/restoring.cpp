// Disks that are restored from an old copy, as from a backup: the node has forgotten what it
// acknowledged since. It detects this as long as a voter with that knowledge is reachable
// (raft/vote_guard.hpp), so the simulation keeps one, and injects no other fault until the node has
// caught up.
#include <algorithm>

#include "tests/simulation/world.hpp"

namespace troupe::simulation {

void world::copy_or_restore(node& n) {
  if (n.copy && chance_.one_in(2)) {
    if (n.is_up) {
      stop(n, happening::stopped);
    }
    n.gets_copy_back = true;
    // A leader without a quorum has stepped down by then.
    arrange(std::uint64_t{4} * plan_.timeout_units() + spread(2000), event_kind::start, n);
    return;
  }
  disk_copy taken;
  for (const auto& m : n.members) {
    const bool is_being_installed = m->state.flushed().applied() < m->log.base().index;
    // A copy from before the first election has no feature level, and skips the check.
    if (is_being_installed || m->log.hard().term.is_none()) {
      return;
    }
    taken.logs.push_back(m->log);
    taken.states.push_back(m->state.flushed());
  }
  n.copy = std::move(taken);
}

bool world::may_put_back(const node& n) const {
  const auto is_paused = [](const auto& other) { return other->is_paused; };
  if (is_settling_ || is_quiet() || std::any_of(nodes_.begin(), nodes_.end(), is_paused)) {
    return false;
  }
  for (std::uint32_t g = 0; g < plan_.groups; ++g) {
    const auto entered = n.members[g]->log.hard().term;
    const auto is_witness = [&](const std::unique_ptr<node>& other) {
      const bool stays_up =
          other->is_up && !other->fails_next_sync && other->full_until <= timeline_.now();
      return stays_up && !is_refused(*other, n) && groups_[g].peers().is_voter(other->id) &&
             other->members[g]->core->commit() == groups_[g].chosen() &&
             other->members[g]->log.hard().term >= entered;
    };
    // It asks only the members that it knows; after a membership change it may reach none.
    const auto& held = n.copy->logs[g];
    const bool asks_members = held.peers_at(held.last()) == groups_[g].peers();
    if (!asks_members || std::none_of(nodes_.begin(), nodes_.end(), is_witness)) {
      return false;
    }
  }
  return true;
}

void world::put_back(node& n) {
  // A disk snapshot goes undetected; copied files are detected. A detected copy may need an answer
  // from every voter, which a wiped one never gives.
  const bool wipes = plan_.faults.has(fault::wipe) || plan_.faults.has(fault::impostor);
  const bool is_detected = !wipes && chance_.one_in(2);
  trace_.strike(fault::old_copy, n.index, is_detected ? 1 : 0);
  for (std::uint32_t g = 0; g < plan_.groups; ++g) {
    auto& m = *n.members[g];
    m.held_once = std::max(m.held_once, m.log.last());
    m.entered_once = std::max(m.entered_once, m.log.hard().term);
    m.log = n.copy->logs[g];
    m.origin = is_detected ? raft::log_origin::moved : raft::log_origin::own;
    m.state.install(n.copy->states[g]);
  }
  for (std::size_t i = 0; i < severed_.size(); ++i) {
    mend(static_cast<std::uint32_t>(i));
  }
  for (auto& f : frames_) {
    f.is_void = f.is_void || f.from == n.index || f.to == n.index;
  }
  // New connections open at once, and a stall of an old one does not delay them.
  for (auto& other : nodes_) {
    other->links[n.index].last_arrival = n.links[other->index].last_arrival = 0;
    std::erase(n.disconnected, other->id);
    if (std::erase(other->disconnected, n.id) > 0 && other->is_up) {
      on_unreachable(*other, n.id);
      flush_links(*other);
    }
  }
}

/// Beside its original a copy exchanges no messages, so time can be skipped.
void world::run_refused(member& m) {
  trace_.strike(fault::copied_node, m.node);
  const auto unheard = m.core->take_output();
  require(!unheard.write && unheard.committed.empty(), "a member that starts only asks");
  m.core->tick(chance_.between(1, 10 * plan_.core.election_timeout_ticks));
}

bool world::is_quiet() const {
  if (!plan_.faults.has(fault::old_copy)) {
    return false;
  }
  return std::any_of(nodes_.begin(), nodes_.end(), [this](const std::unique_ptr<node>& n) {
    return !n->is_wiped &&
           std::any_of(n->members.begin(), n->members.end(), [&](const std::unique_ptr<member>& m) {
             const bool lags = !m->held_once.is_none() || m->log.hard().term < m->entered_once;
             return lags && groups_[m->group].peers().contains(n->id);
           });
  });
}

}  // namespace troupe::simulation
