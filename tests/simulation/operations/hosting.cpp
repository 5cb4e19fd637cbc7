// What a node does around its founder and its Raft cores.
#include <algorithm>
#include <utility>

#include "raft/bundle.hpp"
#include "tests/simulation/operations/cluster.hpp"

namespace troupe::simulation::operations {

namespace {

bool propose(raft::core& core, raft::entry_type type, raft::bytes data) {
  const std::array commands{std::move(data)};
  return core.propose(commands, std::nullopt, type).has_value();
}

}  // namespace

cluster::cluster(std::uint64_t seed, trace& story)
    : random(seed),
      story_(story),
      write_interval_ticks_(random.one_in(2) ? 6 : 40),
      quiesce_after_ticks_(random.one_in(2) ? 6 : 0) {
  const auto nodes = random.one_in(2) ? 3 : random.between(4, 5);
  const auto founding = random.one_in(3) ? 1 : random.between(3, nodes);
  const bool has_release = random.one_in(4);
  machines.resize(nodes + 1);
  links_.assign(machines.size(), std::vector<link>(machines.size()));
  for (std::uint32_t i = 0; i <= nodes; ++i) {
    auto& m = machines[i];
    m.address = i;
    m.host = std::to_string(i);
    m.has_release = has_release;
    m.disk.storage = ++numbers_;
    if (i == nodes) break;
    m.id = raft::node_id{i + 1};
    addresses[m.id] = i;
    if (i < founding) founders.push_back(m.id);
  }
}

raft::bytes cluster::unique_data() {
  return raft::bytes(std::to_string(++numbers_));
}

raft::bytes cluster::book_of(const machine& m, const raft::configuration& peers) {
  auto& book = books_.emplace_back();
  for (const auto id : peers.members()) {
    auto& record = book[id] = {.address = addresses.at(id), .added = additions[id]};
    const auto known = m.disk.peers.find(id);
    if (id == m.id) {
      record.storage = m.disk.storage;
    } else if (known != m.disk.peers.end() && known->second.added == record.added) {
      record.storage = known->second.storage;
    }
  }
  return raft::bytes(std::to_string(books_.size() - 1));
}

// ---- processes --------------------------------------------------------------------------------

void cluster::start(machine& m) {
  stop(m);
  story_.note(happening::started, m.address + 1, 0, m.given.members.size(),
              (m.given.joins ? 1U : 0U) + (m.given.begins_incomplete ? 2U : 0U));
  ++m.incarnation;
  for (const auto id : m.given.members) {
    if (id != m.id) m.disk.peers[id].address = addresses.at(id);
  }
  m.running.emplace(process{.founder = {m.id, m.disk.storage, m.disk.foundings},
                            .choice = {m.id, timeout_ticks}});
  for (auto& l : links_[m.address]) l.dial_at = now + random.between(1, 4);
  for (std::uint32_t group = 0; group < (m.has_release ? group_count : 1); ++group) {
    m.running->founder.registered(id_of(group));
    start_replica(m, group);
  }
  run_founder(m);
}

void cluster::stop(machine& m) {
  if (!m.running) return;
  story_.note(happening::crashed, m.address + 1, 0);
  m.running.reset();
  for (auto& other : machines) close(m, other);
}

void cluster::wipe(machine& m) {
  stop(m);
  story_.note(happening::wiped, m.address + 1, 0);
  m.disk = {};
  m.disk.storage = ++numbers_;
}

void cluster::tick() {
  story_.at(++now);
  for (auto& m : machines) {
    if (!m.running) continue;
    story_.step();
    run_links(m);
    for (std::uint32_t group = 0; group < group_count; ++group) run_replica(m, group);
    run_founder(m);
    exchange_reports(m);
  }
  check_processes();
}

// ---- replicas ---------------------------------------------------------------------------------

void cluster::start_replica(machine& m, std::uint32_t group) {
  auto& stored = m.disk.replicas.at(group);
  auto& r = m.running->replicas.at(group) = {};
  r.start = m.running->founder.start_of(id_of(group));
  if (stored.log.last().is_none() && stored.log.base().peers.voters.empty()) {
    raft::write kept;
    kept.hard = stored.log.hard();
    stored.log = log_image({.index = {}, .term = {}, .peers = r.start.initial});
    stored.log.perform(kept);
    stored.applied_peers = r.start.initial;
  }
  raft::core_options options;
  options.self = m.id;
  options.election_timeout_ticks = timeout_ticks;
  options.heartbeat_ticks = 3;
  options.quiesce_after_ticks = quiesce_after_ticks_;
  options.asks_what_is_committed = true;
  options.first_election_needs_all = r.start.first_election_needs_all;
  options.may_have_lost_all = r.start.may_have_lost_all;
  options.origin = stored.origin;
  options.seed = random.draw();
  auto state = stored.log.restored();
  state.applied = stored.applied;
  r.core.emplace(options, std::move(state));
  r.core->allow_commit_notices();
}

void cluster::run_replica(machine& m, std::uint32_t group) {
  auto& r = m.running->replicas.at(group);
  if (!r.core) return;
  auto& core = *r.core;
  auto& stored = m.disk.replicas.at(group);
  core.tick(1);
  if (core.soft().role == raft::role::leader) {
    if (stored.cluster_id == 0 && r.proposed_cluster_id_in != core.soft().term &&
        propose(core, raft::entry_type::level, unique_data())) {
      r.proposed_cluster_id_in = core.soft().term;
    }
    if (random.one_in(write_interval_ticks_)) propose(core, raft::entry_type::data, unique_data());
  }
  if (!r.caught_up_at && !r.is_reading) r.is_reading = core.read(raft::read_id{now}).has_value();
  flush(m, group);
  if (!core.is_copy()) stored.origin = raft::log_origin::own;
  if (!stored.log.last().is_none() && !core.peers().voters.empty()) {
    m.running->founder.follows(core.soft().leader, id_of(group));
    m.running->founder.holds(id_of(group), {}, stored.cluster_id);
  }
}

void cluster::flush(machine& m, std::uint32_t group) {
  auto& r = m.running->replicas.at(group);
  auto& core = *r.core;
  auto& log = m.disk.replicas.at(group).log;
  while (core.has_output()) {
    auto out = core.take_output();
    require(!out.differs_at || r.may_conflict, "no replica receives messages of another history");
    for (auto& message : out.messages) send(m, group, std::move(message));
    if (out.write) {
      require(!out.write->snapshot, "a snapshot that contradicts the log is not installed");
      log.perform(*out.write);
      for (const auto& e : out.write->entries) {
        if (e->peers && !e->data.view().empty()) learn(m, books_.at(number_in(*e)));
      }
      for (auto& message : out.write->replies) send(m, group, std::move(message));
      core.log_stable(out.write->sequence);
    }
    for (const auto& e : out.committed) apply(m, group, e);
    for (const auto& f : out.fetches) {
      raft::entries found;
      for (auto i = f.first; i <= f.last; i = next(i)) found.push_back(log.at(i));
      core.fetched(f, std::move(found));
    }
    if (!out.reads.empty()) r.caught_up_at = out.reads.front().index;
    if (!out.reads_failed.empty()) r.is_reading = false;
    if (out.soft && out.soft->role == raft::role::leader) {
      story_.note(happening::became_leader, m.address + 1, group, out.soft->term.value());
    }
    m.running->has_update =
        m.running->has_update || out.soft || !out.reads.empty() || !out.committed.empty();
  }
}

void cluster::apply(machine& m, std::uint32_t group, const raft::entry_ptr& e) {
  for (auto i = e->index; i <= e->last(); i = next(i)) check_applied(m, group, part_of(e, i, i));
  auto& stored = m.disk.replicas.at(group);
  stored.applied = e->last();
  m.running->replicas.at(group).core->applied(e->last());
  if (e->peers) {
    stored.applied_peers = *e->peers;
    stored.applied_peers_index = e->index;
    mark_removed_peers(m);
  } else if (e->type == raft::entry_type::level && stored.cluster_id == 0) {
    stored.cluster_id = number_in(*e);
  } else if (e->type == raft::entry_type::founding &&
             !std::exchange(stored.has_founding_entry, true)) {
    m.running->founder.committed(founding_entries_.at(number_in(*e)));
    save_foundings(m);
  }
}

void cluster::mark_removed_peers(machine& m) {
  for (auto& [id, peer] : m.disk.peers) {
    const bool is_member = std::ranges::any_of(m.disk.replicas, [id = id](const auto& stored) {
      return stored.applied_peers.contains(id) ||
             stored.log.peers_at(stored.log.last()).contains(id);
    });
    peer.was_member = peer.was_member || is_member;
    peer.is_removed = peer.was_member && !is_member;
  }
}

// ---- founding ---------------------------------------------------------------------------------

groups::founding_inputs cluster::founding_inputs_of(const machine& m) const {
  groups::founding_inputs in;
  // No rule can stop empty nodes that list only each other, or that skip every node with history
  // without ever having reached one. The operator makes neither mistake, except with foreign nodes.
  bool lists_history = false;
  bool has_reached_history = false;
  for (const auto id : m.given.members) {
    const auto& listed = machines[addresses.at(id)];
    if (!has_history(listed)) continue;
    lists_history = true;
    has_reached_history = has_reached_history || m.disk.rejected_by.contains(listed.disk.storage);
  }
  if (!m.given.joins && (!founded[0] || lists_history || m.disk.is_foreign)) {
    in.listed = m.given.members;
  }
  in.may_skip =
      m.given.begins_incomplete && (founded[0] ? has_reached_history : m.given.members == founders);
  for (const auto& [id, peer] : m.disk.peers) {
    if (peer.storage != 0 && !peer.is_removed) in.storage_ids[id] = peer.storage;
  }
  if (const auto anchor = m.running->founder.anchor(); !anchor.is_none()) {
    const auto& r = m.running->replicas.at(anchor.value() - 1);
    const auto& stored = m.disk.replicas.at(anchor.value() - 1);
    if (r.caught_up_at && stored.applied >= *r.caught_up_at) {
      in.anchor = {.peers = stored.applied_peers,
                   .index = stored.applied_peers_index,
                   .leads = r.core->soft().role == raft::role::leader};
    }
  }
  return in;
}

void cluster::run_founder(machine& m) {
  auto& p = *m.running;
  // A node that crashes before this step cannot have saved a rejection, and has reached no history.
  m.disk.rejected_by.merge(p.rejected_by);
  if (std::exchange(p.has_update, false)) {
    auto entry = p.founder.step(founding_inputs_of(m));
    if (!entry.groups.empty()) {
      auto& anchor = p.replicas.at(p.founder.anchor().value() - 1);
      const auto term = anchor.core->soft().term;
      if (anchor.proposed_founding_in != term &&
          propose(*anchor.core, raft::entry_type::founding,
                  raft::bytes(std::to_string(founding_entries_.size())))) {
        anchor.proposed_founding_in = term;
        founding_entries_.push_back(std::move(entry));
      }
    }
  }
  if (p.saved_version == p.founder.version()) return;
  save_foundings(m);
  p.saved_version = p.founder.version();
  p.has_update = true;
  for (auto& [peer, conflicts] : p.conflicts) conflicts = p.founder.conflicts_with(peer);
  for (std::uint32_t group = 0; group < group_count; ++group) {
    const auto& r = p.replicas.at(group);
    if (r.core && r.core->peers().voters.empty() && r.start != p.founder.start_of(id_of(group))) {
      start_replica(m, group);
      mark_removed_peers(m);
    }
  }
}

void cluster::save_foundings(machine& m) {
  const auto knows_cluster = [&m] {
    const auto record = m.disk.foundings.groups.find(id_of(0));
    return record != m.disk.foundings.groups.end() && record->second.founded.has_value();
  };
  const bool knew_cluster = knows_cluster();
  m.disk.foundings = m.running->founder.state();
  has_late_joiner = has_late_joiner || (!knew_cluster && knows_cluster() && !chosen[0].empty());
  check_foundings(m);
}

}  // namespace troupe::simulation::operations
