// Connections between nodes: the handshake, and the frames that follow it in order.
#include <algorithm>
#include <utility>

#include "groups/peers/handshake.hpp"
#include "tests/simulation/operations/cluster.hpp"

namespace troupe::simulation::operations {

namespace {

const peer_record* record_of(const machine& m, raft::node_id id) {
  const auto found = m.disk.peers.find(id);
  return found == m.disk.peers.end() || found->second.is_removed ? nullptr : &found->second;
}

bool knows_other_storage(const machine& m, const machine& peer) {
  const auto* known = record_of(m, peer.id);
  return known != nullptr && known->storage != 0 && known->storage != peer.disk.storage;
}

bool is_dialed_by(const machine& peer, const machine& m) {
  const auto* known = record_of(m, peer.id);
  return known != nullptr && known->address == peer.address;
}

}  // namespace

bool cluster::admits(const machine& a, const machine& b) {
  codec::known_nodes known;
  if (const auto found = a.disk.peers.find(b.id); found != a.disk.peers.end()) {
    known[b.id].birth = found->second.storage;
    known[b.id].removed = found->second.is_removed;
  }
  groups::cluster_identity own;
  if (const auto id = a.disk.replicas[0].cluster_id; id != 0) own.lineages[id_of(0)] = id;
  groups::introduction peer{.node = b.id, .storage = b.disk.storage};
  if (const auto id = b.disk.replicas[0].cluster_id; id != 0) peer.lineage = {id_of(0), id};
  return !groups::check_handshake(a.id, peer, own, known).has_value();
}

bool cluster::accepts(const machine& a, const machine& b) const {
  return is_linked(a, b) && a.running->choice.accepts(b.id, b.host);
}

void cluster::learn(machine& m, const peer_records& book) {
  for (const auto& [id, told] : book) {
    if (id == m.id) continue;
    auto& known = m.disk.peers.try_emplace(id, told).first->second;
    if (told.added > known.added) known = told;
    if (told.added == known.added && told.storage != 0) known.storage = told.storage;
    known.was_member = true;
    known.is_removed = false;
  }
}

void cluster::run_links(machine& m) {
  for (auto& peer : machines) {
    auto& out = links_[m.address][peer.address];
    // An open link is not checked again, unless the peer's record has changed.
    if (out.is_open && (m.side != peer.side || !is_dialed_by(peer, m) ||
                        record_of(m, peer.id)->storage != peer.disk.storage)) {
      close(m, peer);
    }
    if (!out.is_open && now >= out.dial_at && is_dialed_by(peer, m)) {
      out.dial_at = now + random.between(2, 8);
      dial(m, peer);
    }
    if (out.is_open) out.open_at = now;
    auto& in = links_[peer.address][m.address].frames;
    while (!in.empty() && in.front().due <= now) {
      auto arrived = std::move(in.front());
      in.pop_front();
      story_.step();
      if (!m.running->choice.heard(peer.id, peer.host, peer.incarnation, now).empty()) {
        close(m, peer);
        break;
      }
      std::visit([&](auto& body) { receive(m, peer, body); }, arrived.body);
    }
  }
}

void cluster::dial(machine& from, machine& to) {
  auto& p = *from.running;
  p.has_update = true;
  p.down.insert(to.id);
  if (!to.running || from.side != to.side) return p.founder.unreachable(to.id);
  if (!admits(from, to) || !admits(to, from)) {
    reject(from, to);
    if (is_dialed_by(from, to)) reject(to, from);
    return;
  }
  if (!to.running->choice.heard(from.id, from.host, from.incarnation, now).empty() ||
      !p.choice.heard(to.id, to.host, to.incarnation, now).empty()) {
    return story_.note(happening::impostor_refused, from.address + 1, 0, to.address + 1);
  }
  for (const auto& [m, peer] : {std::pair{&from, &to}, std::pair{&to, &from}}) {
    for (auto& rival : machines) {
      if (rival.id == peer->id && &rival != peer && is_linked(*m, rival)) {
        close(*m, rival);
        m->running->choice.heard(peer->id, peer->host, peer->incarnation, now);
      }
    }
    auto& known = m->disk.peers.at(peer->id);
    known.address = peer->address;
    known.storage = peer->disk.storage;
    m->running->down.erase(peer->id);
    m->running->founder.connected(peer->id);
    m->running->has_update = true;
    auto& l = links_[m->address][peer->address];
    l.is_open = true;
    l.sent_version = 0;
    send_report(*m, *peer, m->running->choice.round(), false);
  }
}

void cluster::reject(machine& m, const machine& by) {
  const bool is_history = knows_other_storage(by, m) || by.disk.replicas[0].cluster_id != 0;
  if (is_history) m.running->rejected_by.insert(by.disk.storage);
  m.running->founder.rejected(by.id, is_history);
  m.running->down.insert(by.id);
  m.running->has_update = true;
}

void cluster::close(machine& a, machine& b) {
  if (!is_linked(a, b)) return;
  for (const auto& [m, peer] : {std::pair{&a, &b}, std::pair{&b, &a}}) {
    auto& l = links_[m->address][peer->address];
    l.is_open = false;
    l.dial_at = now + random.between(1, 4);
    l.frames.clear();
    if (!m->running) continue;
    m->running->choice.lost(peer->id);
    m->running->founder.unreachable(peer->id);
    m->running->down.insert(peer->id);
    m->running->has_update = true;
    notify_replicas(*m, peer->id);
  }
}

void cluster::notify_replicas(machine& m, raft::node_id peer) {
  for (auto& r : m.running->replicas) {
    if (r.core) r.core->unreachable(peer);
  }
}

// ---- frames -----------------------------------------------------------------------------------

void cluster::post(const machine& from, const machine& to,
                   std::variant<report, group_message> body) {
  const std::uint32_t delay = random.one_in(20) ? 3 : 1;
  links_[from.address][to.address].frames.push_back({.due = now + delay, .body = std::move(body)});
}

void cluster::send(const machine& from, std::uint32_t group, raft::message message) {
  const auto* known = record_of(from, message.to);
  if (known == nullptr || !is_linked(from, machines[known->address])) return;
  post(from, machines[known->address],
       group_message{.group = group, .message = std::move(message)});
}

void cluster::send_report(machine& from, const machine& to, std::uint64_t round, bool is_response) {
  auto& p = *from.running;
  report r{.claims = p.choice.claims(now), .state = {}, .round = round, .is_response = is_response};
  auto& sent = links_[from.address][to.address].sent_version;
  if (std::exchange(sent, p.founder.version()) != p.founder.version()) {
    save_foundings(from);
    r.state = std::make_shared<const codec::founding_state>(from.disk.foundings);
  }
  post(from, to, std::move(r));
}

void cluster::exchange_reports(machine& m) {
  auto& p = *m.running;
  const auto round = p.choice.round();
  const bool is_due =
      std::exchange(p.asked_round, round) != round || (now + m.address) % (timeout_ticks / 2) == 0;
  for (const auto& peer : machines) {
    const auto& l = links_[m.address][peer.address];
    if (l.is_open && (is_due || l.sent_version != p.founder.version())) {
      send_report(m, peer, round, false);
    }
  }
  std::vector<raft::node_id> reachable;
  for (const auto& [id, peer] : m.disk.peers) {
    if (!peer.is_removed && !p.down.contains(id)) reachable.push_back(id);
  }
  for (const auto id : p.choice.settle(reachable, now)) {
    auto& peer = machines[m.disk.peers.at(id).address];
    notify_replicas(m, id);
    if (is_linked(m, peer)) notify_replicas(peer, m.id);
  }
}

void cluster::receive(machine& m, machine& from, report& r) {
  auto& p = *m.running;
  for (const auto& claim : p.choice.receive(from.id, from.host, std::move(r.claims),
                                            r.is_response ? r.round : 0, now)) {
    m.disk.peers.at(claim.node).address = static_cast<std::uint32_t>(std::stoul(claim.address));
  }
  if (r.state) {
    p.founder.receive(from.id, *r.state);
    p.conflicts[from.id] = p.founder.conflicts_with(from.id);
    p.has_update = true;
    run_founder(m);
  }
  if (!r.is_response) send_report(m, from, r.round, true);
}

void cluster::receive(machine& m, machine& from, group_message& g) {
  auto& p = *m.running;
  auto& core = p.replicas.at(g.group).core;
  if (!core || !accepts(m, from) || p.conflicts[from.id].contains(id_of(g.group))) return;
  const auto* vote = std::get_if<raft::vote_request>(&g.message.body);
  if (vote != nullptr && vote->last_index.is_none() &&
      !p.replicas.at(g.group).start.joins_first_election) {
    return;
  }
  check_delivery(m, from, g.group);
  core->step(std::move(g.message));
}

}  // namespace troupe::simulation::operations
