// What must hold whatever the operator does, judged from the state of all machines.
#include <algorithm>

#include "tests/simulation/operations/cluster.hpp"

namespace troupe::simulation::operations {

namespace {

const codec::group_record* held_record(const machine& m, std::uint32_t group) {
  const auto found = m.disk.foundings.groups.find(id_of(group));
  const bool is_held =
      found != m.disk.foundings.groups.end() && found->second.is_held && found->second.founded;
  return is_held ? &found->second : nullptr;
}

raft::configuration configuration_of(const codec::founding& value) {
  raft::configuration peers;
  for (const auto& member : value.members) {
    (member.is_voter ? peers.voters : peers.learners).push_back(member.id);
  }
  return peers;
}

std::string listed(const std::vector<raft::node_id>& ids) {
  std::string text;
  for (const auto id : ids) text += to_string(id);
  return "(" + text + ")";
}

/// Entries are shared, never copied, so those of two leaders always differ. Only a leap is cut into
/// new ones.
bool is_same_entry(const raft::entry_ptr& a, const raft::entry_ptr& b) {
  return a == b || (b && a->type == raft::entry_type::leap && *a == *b);
}

}  // namespace

machine* cluster::leader_of(std::uint32_t group) {
  machine* found = nullptr;
  raft::term highest;
  for (auto& m : machines) {
    if (!m.running || m.disk.is_foreign) continue;
    const auto& core = m.running->replicas.at(group).core;
    if (core && core->soft().role == raft::role::leader && core->soft().term > highest) {
      found = &m;
      highest = core->soft().term;
    }
  }
  return found;
}

bool cluster::has_history(const machine& m) {
  return !m.disk.is_foreign && held_record(m, 0) != nullptr;
}

std::vector<codec::founding> cluster::possible_foundings(std::uint32_t group) const {
  if (founded.at(group)) return {*founded.at(group)};
  std::vector<codec::founding> all;
  for (const auto& m : machines) {
    const auto record = m.disk.foundings.groups.find(id_of(group));
    if (!m.disk.is_foreign && record != m.disk.foundings.groups.end() && record->second.confirmed) {
      all.push_back(record->second.confirmed->value);
    }
    const auto& log = m.disk.replicas[0].log;
    for (raft::log_index i{1}; group == 1 && !m.disk.is_foreign && i <= log.last(); i = next(i)) {
      if (log.at(i)->type != raft::entry_type::founding) continue;
      all.push_back(*founding_entries_.at(number_in(*log.at(i))).groups.at(id_of(1)).founded);
    }
  }
  return all;
}

std::vector<raft::configuration> cluster::possible_configurations() const {
  std::vector<raft::configuration> all;
  for (std::uint32_t group = 0; group < group_count; ++group) {
    const auto& entries = chosen.at(group);
    const auto newest = std::find_if(entries.rbegin(), entries.rend(),
                                     [](const auto& e) { return e->peers.has_value(); });
    if (newest != entries.rend()) {
      all.push_back(*(*newest)->peers);
    } else {
      for (const auto& value : possible_foundings(group)) all.push_back(configuration_of(value));
    }
    for (const auto& m : machines) {
      if (m.disk.is_foreign) continue;
      const auto& log = m.disk.replicas.at(group).log;
      for (raft::log_index i{entries.size() + 1}; i <= log.last(); i = next(i)) {
        if (log.at(i)->peers) all.push_back(*log.at(i)->peers);
      }
    }
  }
  return all;
}

bool cluster::has_applied_configuration(const machine& m, std::uint32_t group) const {
  const auto& stored = m.disk.replicas.at(group);
  return !stored.applied.is_none() && !stored.applied_peers.voters.empty() &&
         stored.origin == raft::log_origin::own &&
         std::ranges::none_of(chosen.at(group),
                              [&](const auto& e) { return e->peers && e->index > stored.applied; });
}

void cluster::check_applied(const machine& m, std::uint32_t group, const raft::entry_ptr& e) {
  if (m.disk.is_foreign) return;
  auto& entries = chosen.at(group);
  require(e->index.value() <= entries.size() + 1, "no node has applied what a rescue gave up");
  if (e->index.value() > entries.size()) {
    entries.push_back(e);
    const auto what = e->peers ? happening::change_committed : happening::write_acknowledged;
    story_.note(what, m.address + 1, group, e->index.value(), e->term.value());
  }
  require(is_same_entry(entries.at(e->index.value() - 1), e),
          "no acknowledged entry is replaced: the cluster does not split");
}

void cluster::check_foundings(const machine& m) {
  for (std::uint32_t group = 0; group < group_count && !m.disk.is_foreign; ++group) {
    const auto* record = held_record(m, group);
    if (record == nullptr || record->founded->members.empty()) continue;
    auto& first = founded.at(group);
    if (!first) {
      first = record->founded;
      first_founder = &machines[m.address];
      story_.note(happening::group_founded, m.address + 1, group, first->members.size());
    }
    const auto is_same = [](const auto& a, const auto& b) {
      return a.id == b.id && a.is_voter == b.is_voter &&
             (a.storage == b.storage || a.storage == 0 || b.storage == 0);
    };
    require(std::ranges::equal(first->members, record->founded->members, is_same),
            "a group is founded once");
  }
}

void cluster::check_delivery(const machine& m, const machine& from, std::uint32_t group) {
  require(m.disk.is_foreign == from.disk.is_foreign || group != 0 ||
              held_record(m, group) == nullptr || held_record(from, group) == nullptr,
          "replicas of different foundings exchange no Raft messages");
}

void cluster::check_change(const machine& leader, const raft::configuration& target,
                           std::uint64_t asked_at) const {
  for (const auto* half : {&target.voters, &target.outgoing}) {
    const auto reached = std::ranges::count_if(*half, [&](raft::node_id id) {
      return id == leader.id || links_[leader.address][addresses.at(id)].open_at > asked_at;
    });
    require(half->empty() || 2 * static_cast<std::size_t>(reached) > half->size(),
            "a membership change leaves a responding majority");
  }
}

void cluster::check_processes() const {
  const auto clone = std::ranges::find_if(
      machines, [this](const auto& m) { return m.running && addresses.at(m.id) != m.address; });
  if (clone == machines.end()) return;
  const auto& original = machines[addresses.at(clone->id)];
  for (const auto& a : machines) {
    for (const auto& b : machines) {
      require(!is_linked(a, b) || !accepts(a, original) || !accepts(b, *clone),
              "connected nodes accept one process for a node id");
    }
  }
}

void cluster::forget_beyond(const machine& survivor, std::uint32_t group) {
  auto& entries = chosen.at(group);
  const auto& log = survivor.disk.replicas.at(group).log;
  std::erase_if(entries, [&](const auto& e) { return !is_same_entry(e, log.at(e->index)); });
}

std::string cluster::describe() const {
  std::string text;
  for (const auto& m : machines) {
    text += "machine " + std::to_string(m.address + 1) + ": node " + to_string(m.id) +
            (m.running ? " up" : " down") + (m.disk.is_foreign ? " foreign" : "") + ", storage " +
            std::to_string(m.disk.storage) + ", members " + listed(m.given.members) + ", peers";
    for (const auto& [id, peer] : m.disk.peers) {
      text += " " + to_string(id) + (peer.is_removed ? "-" : ":") + std::to_string(peer.storage) +
              (accepts(m, machines[peer.address]) ? "*" : "");
    }
    for (std::uint32_t group = 0; group < group_count; ++group) {
      const auto& stored = m.disk.replicas.at(group);
      const auto& peers = stored.log.peers_at(stored.log.last());
      text += "\n  group " + std::to_string(group) + ": term " + to_string(stored.log.hard().term) +
              ", applied " + to_string(stored.applied) + " of " + to_string(stored.log.last()) +
              ", voters " + listed(peers.voters) + listed(peers.outgoing) + ", learners " +
              listed(peers.learners);
      const auto record = m.disk.foundings.groups.find(id_of(group));
      if (record == m.disk.foundings.groups.end() || !record->second.founded) continue;
      text += record->second.is_held ? ", held, founded by" : ", founded by";
      for (const auto& member : record->second.founded->members) {
        text += " " + to_string(member.id) + ":" + std::to_string(member.storage);
      }
    }
    text += '\n';
  }
  return text;
}

}  // namespace troupe::simulation::operations
