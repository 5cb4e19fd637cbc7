// The peer table's records of links, rejections and processes.

#include <algorithm>
#include <utility>

#include "codec/group_name.hpp"
#include "codec/status_texts.hpp"
#include "groups/peers/fence.hpp"
#include "groups/peers/peer_table.hpp"

namespace troupe::groups {
namespace {

/// Several times the longest pause between two attempts to connect.
constexpr std::chrono::seconds rejection_lasts{10};
constexpr std::size_t rejections_max = 64;

process_choice::time choice_time(peer_table::clock::time_point now) {
  return static_cast<process_choice::time>(now.time_since_epoch() / std::chrono::milliseconds{1});
}

}  // namespace

// ---- links --------------------------------------------------------------------------------------

std::optional<rejection> peer_table::admit(const introduction& peer, clock::time_point now) {
  {
    const std::lock_guard lock(guard_);
    if (rescues_.is_fenced()) {
      return rejection{peer.node, peer.address, false, rejection_reason::other,
                       why_fenced(self_, rescues_.fence.rescuer.node)};
    }
    if (auto rejected = check_handshake(self_, peer, cluster_, nodes_)) {
      if (still_given_up(rescues_.made, nodes_).names({peer.node, peer.storage})) {
        rejected->reason = rejection_reason::given_up;
        rejected->message = "node " + to_string(peer.node) + " was given up by a rescue on node " +
                            to_string(self_) + "; stop it and keep its data directory";
      }
      // A cluster counts this node as a member, although --members here does not list its nodes.
      const bool is_unlisted = !nodes_.contains(peer.node) && !peer.lineage.is_none();
      if (is_unlisted && links_.size() < nodes_.size() + rejections_max) {
        links_[peer.node].outcome = reach::rejects_with_data;
      }
      return rejected;
    }
  }
  if (const auto rival = peer.address.empty() ? std::string{} : rival_of(peer, now);
      !rival.empty()) {
    return rejection{peer.node, peer.address, false, rejection_reason::clone,
                     "node " + to_string(peer.node) + " runs at " + rival + ", and " +
                         peer.address + " runs with a copy of its data: stop one of them"};
  }
  // Another process may have been recorded since the check.
  if (meet(peer.node, peer.storage, peer.address)) return admit(peer, now);
  const std::lock_guard lock(guard_);
  const auto address = nodes_.at(peer.node).address;
  std::erase_if(rejections_, [&](const auto& each) {
    const auto& old = each.second;
    const bool is_same_process = old.address.empty() || old.address == address;
    // Only a response shows that the peer accepts this node.
    const bool is_disproved = !old.is_by_peer || peer.address.empty();
    return old.peer == peer.node && is_same_process && is_disproved;
  });
  return std::nullopt;
}

void peer_table::connected(raft::node_id peer, codec::group_level supports) {
  {
    const std::lock_guard lock(guard_);
    auto& known = links_[peer];
    known.level = supports;
    known.rejects.reset();
  }
  reached(peer, reach::responds);
}

void peer_table::disconnected(raft::node_id peer) {
  {
    const std::lock_guard lock(guard_);
    links_[peer].level.reset();  // it may come back with another program
    processes_.lost(peer);
  }
  reached(peer, reach::untried);
}

void peer_table::reached(raft::node_id peer, reach outcome) {
  {
    const std::lock_guard lock(guard_);
    auto& known = links_[peer];
    if (known.level && outcome == reach::unreachable) return;  // it has just connected
    if (std::exchange(known.outcome, outcome) == outcome) return;
  }
  notify(on_contact_);
}

std::uint32_t peer_table::rejected_by(raft::node_id peer, const codec::hello_reply& response) {
  auto reason = reason_of(response.code);
  std::uint32_t in_a_row = 0;
  {
    const std::lock_guard lock(guard_);
    if (cluster_.contradicts(response.lineage)) reason = rejection_reason::other_cluster;
    auto& known = links_[peer];
    if (std::exchange(known.rejects, reason) != reason) known.rejections_in_a_row = 0;
    in_a_row = ++known.rejections_in_a_row;
  }
  if (response.code != error_code::overloaded) {
    note({peer, address_of(peer), true, reason,
          "node " + to_string(peer) + " rejects" + std::string(codec::rejected_by_peer_mark) +
              response.message});
  }
  // A cluster has no ID until it has applied its first level entry.
  const bool has_data = reason != rejection_reason::other || !response.lineage.is_none();
  reached(peer, has_data ? reach::rejects_with_data : reach::rejection);
  return in_a_row;
}

bool peer_table::is_connected(raft::node_id peer) const {
  const std::lock_guard lock(guard_);
  const auto found = links_.find(peer);
  return found != links_.end() && found->second.level.has_value();
}

std::map<raft::node_id, reach> peer_table::reaches(clock::time_point now) const {
  const std::lock_guard lock(guard_);
  const auto live = processes_.claims(choice_time(now));
  std::map<raft::node_id, reach> all;
  for (const auto& [id, known] : links_) {
    if (!nodes_.contains(id)) all[id] = known.outcome;
  }
  for (const auto& [id, node] : nodes_) {
    if (id == self_ || node.removed) continue;
    const auto found = links_.find(id);
    const auto outcome = found == links_.end() ? reach::untried : found->second.outcome;
    const bool sends = std::ranges::find(live, id, &codec::process_claim::node) != live.end();
    all[id] = sends && outcome < reach::rejection ? reach::responds : outcome;
  }
  return all;
}

codec::group_level peer_table::common_level(codec::group_level own) const {
  const std::lock_guard lock(guard_);
  auto lowest = own;
  for (const auto& [id, node] : nodes_) {
    if (id == self_ || node.removed) continue;
    // The founding has met every other initial member, so --begin-incomplete has skipped this one.
    if (node.birth == 0 && node.added == 0 && founding_of(codec::directory_group).is_founded) {
      continue;
    }
    const auto found = links_.find(id);
    if (found == links_.end()) return codec::oldest_live_level;
    lowest = std::min(lowest, found->second.level.value_or(codec::oldest_live_level));
  }
  return lowest;
}

codec::group_level peer_table::connected_level(codec::group_level own) const {
  const std::lock_guard lock(guard_);
  auto lowest = own;
  for (const auto& [id, known] : links_) lowest = std::min(lowest, known.level.value_or(own));
  return lowest;
}

std::map<raft::node_id, rejection_reason> peer_table::rejecting_peers() const {
  const std::lock_guard lock(guard_);
  std::map<raft::node_id, rejection_reason> all;
  for (const auto& [id, known] : links_) {
    if (known.rejects) all.emplace(id, *known.rejects);
  }
  return all;
}

void peer_table::set_other_foundings(raft::node_id peer, std::set<raft::group_id> groups) {
  const std::lock_guard lock(guard_);
  links_[peer].other_foundings = std::move(groups);
}

std::vector<raft::node_id> peer_table::other_foundings_of(raft::group_id group) const {
  const std::lock_guard lock(guard_);
  std::vector<raft::node_id> peers;
  for (const auto& [id, known] : links_) {
    if (known.level && known.other_foundings.contains(group)) peers.push_back(id);
  }
  return peers;
}

// ---- rejections ---------------------------------------------------------------------------------

void peer_table::note(rejection what, clock::time_point now) {
  what.at = now;
  rejection_key key{what.peer, what.is_by_peer, what.address, what.message};
  const std::lock_guard lock(guard_);
  std::erase_if(rejections_,
                [now](const auto& old) { return now - old.second.at > rejection_lasts; });
  if (rejections_.size() < rejections_max || rejections_.contains(key)) {
    rejections_[std::move(key)] = std::move(what);
  }
}

std::vector<rejection> peer_table::rejections(clock::time_point now) const {
  if (const auto by = fenced_by(); !by.is_none()) {
    return {{by, address_of(by), true, rejection_reason::given_up, why_fenced(self_, by), now}};
  }
  const std::lock_guard lock(guard_);
  std::vector<rejection> current;
  for (const auto& [key, each] : rejections_) {
    if (now - each.at <= rejection_lasts) current.push_back(each);
  }
  return current;
}

std::vector<std::string> peer_table::rejection_messages() const {
  std::set<std::string> messages;
  for (auto& each : rejections()) messages.insert(std::move(each.message));
  return {messages.begin(), messages.end()};
}

// ---- processes ----------------------------------------------------------------------------------

std::string peer_table::rival_of(const introduction& peer, clock::time_point now) {
  {
    const std::lock_guard lock(guard_);
    if (rescues_.is_fenced()) return peer.address;  // no process is accepted
    const auto round = processes_.round();
    auto rival = processes_.heard(peer.node, peer.address, peer.incarnation, choice_time(now));
    if (processes_.round() == round) return rival;
  }
  move(peer.node, peer.address);
  notify(on_contact_);
  return {};
}

bool peer_table::heard(const codec::hello& from, clock::time_point now) {
  return rival_of({.node = from.node, .address = from.address, .incarnation = from.incarnation},
                  now)
      .empty();
}

void peer_table::filter(const codec::hello& from,
                        std::vector<codec::group_message>& messages) const {
  const std::lock_guard lock(guard_);
  if (!processes_.accepts(from.node, from.address)) {
    messages.clear();
    return;
  }
  const auto known = links_.find(from.node);
  if (known == links_.end() || known->second.other_foundings.empty()) return;
  std::erase_if(messages,
                [&](const auto& m) { return known->second.other_foundings.contains(m.group); });
}

std::uint64_t peer_table::round() const {
  const std::lock_guard lock(guard_);
  return processes_.round();
}

std::vector<codec::process_claim> peer_table::claims(clock::time_point now) const {
  const std::lock_guard lock(guard_);
  return processes_.claims(choice_time(now));
}

void peer_table::receive(const codec::peer_report& report, std::uint64_t asked_in_round,
                         clock::time_point now) {
  const auto address = report.address.empty() ? address_of(report.node) : report.address;
  std::vector<codec::process_claim> overruling;
  {
    const std::lock_guard lock(guard_);
    overruling =
        processes_.receive(report.node, address, report.claims, asked_in_round, choice_time(now));
  }
  for (const auto& claim : overruling) move(claim.node, claim.address);
}

std::vector<raft::node_id> peer_table::settle(clock::time_point now) {
  const std::lock_guard lock(guard_);
  std::vector<raft::node_id> reachable;
  for (const auto& [id, node] : nodes_) {
    const auto found = links_.find(id);
    const bool may_respond = found == links_.end() || found->second.outcome <= reach::responds;
    if (id != self_ && !node.removed && may_respond) reachable.push_back(id);
  }
  return processes_.settle(reachable, choice_time(now));
}

}  // namespace troupe::groups
