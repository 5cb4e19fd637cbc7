// Disks that somebody puts back to an earlier copy, as from a backup: the node has forgotten what
// it acknowledged since. It finds out as long as one who knows of it can be asked
// (raft/vote_guard.hpp); so there is one here, and no other trouble until the node has caught up.
#include <algorithm>

#include "tests/simulation/world.hpp"

namespace troupe::simulation {

void world::copy_or_restore(node& n) {
  if (n.copy && chance_.one_in(2)) {
    if (n.is_up) {
      stop(n, happening::stopped);
    }
    n.gets_copy_back = true;
    // Who leads without a quorum has given up by then.
    arrange(std::uint64_t{4} * plan_.timeout_units() + spread(2000), event_kind::start, n);
    return;
  }
  disk_copy taken;
  for (const auto& m : n.members) {
    const bool is_being_installed = m->state.flushed().applied() < m->log.base().index;
    // From before the first election a copy knows of no level, and asks nobody.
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
      return other->is_up && !is_refused(*other, n) && groups_[g].peers().contains(other->id) &&
             other->members[g]->core->commit() == groups_[g].chosen() &&
             other->members[g]->log.hard().term >= entered;
    };
    // It asks those whom it knows: others since then, and it may find nobody.
    const auto& held = n.copy->logs[g];
    const bool asks_members = held.peers_at(held.last()) == groups_[g].peers();
    if (!asks_members || std::none_of(nodes_.begin(), nodes_.end(), is_witness)) {
      return false;
    }
  }
  return true;
}

void world::put_back(node& n) {
  trace_.strike(fault::old_copy, n.index);
  for (std::uint32_t g = 0; g < plan_.groups; ++g) {
    auto& m = *n.members[g];
    m.held_once = std::max(m.held_once, m.log.last());
    m.log = n.copy->logs[g];
    // A snapshot of the disk goes unnoticed, copied files do not.
    m.origin = n.life % 2 == 0 ? raft::log_origin::own : raft::log_origin::moved;
    m.state.install(n.copy->states[g]);
    groups_[g].forgot(n.id);
  }
  for (std::size_t i = 0; i < severed_.size(); ++i) {
    mend(static_cast<std::uint32_t>(i));
  }
  for (auto& f : frames_) {
    f.is_void = f.is_void || f.from == n.index || f.to == n.index;
  }
}

/// Beside its original a copy hears nobody and nobody hears it, so that time can pass at once.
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
             return !m->held_once.is_none() && groups_[m->group].peers().contains(n->id);
           });
  });
}

}  // namespace troupe::simulation
