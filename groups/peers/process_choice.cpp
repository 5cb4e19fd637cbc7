#include "groups/peers/process_choice.hpp"

#include <algorithm>
#include <utility>

namespace troupe::groups {

bool process_choice::is_live(const claim& own, time now) const {
  return own.is_connected && now < own.heard_at + timeout_;
}

std::string process_choice::rival_at_peers(raft::node_id node, const std::string& address,
                                           time now) const {
  for (const auto& [id, peer] : peers_) {
    if (now >= peer.received_at + timeout_) continue;
    for (const auto& theirs : peer.claims) {
      if (theirs.node == node && theirs.address != address) return theirs.address;
    }
  }
  return {};
}

std::string process_choice::heard(raft::node_id node, const std::string& address,
                                  std::uint64_t incarnation, time now) {
  if (const auto own = claims_.find(node); own != claims_.end() && is_live(own->second, now)) {
    if (own->second.address != address) return own->second.address;
    if (own->second.incarnation == incarnation) {
      own->second.heard_at = now;
      return {};
    }
  }
  // Also after a mere pause: the peers may have turned to another process meanwhile.
  if (auto rival = rival_at_peers(node, address, now); !rival.empty()) return rival;
  claims_[node] = {address, incarnation, ++round_, now, now};
  return {};
}

void process_choice::lost(raft::node_id node) {
  if (const auto own = claims_.find(node); own != claims_.end()) own->second.is_connected = false;
  peers_.erase(node);
}

std::vector<codec::process_claim> process_choice::claims(time now) const {
  std::vector<codec::process_claim> live;
  for (const auto& [node, own] : claims_) {
    if (is_live(own, now)) live.push_back({node, own.address, own.is_accepted ? own.round : 0});
  }
  return live;
}

std::vector<codec::process_claim> process_choice::receive(raft::node_id from,
                                                          const std::string& address,
                                                          std::vector<codec::process_claim> claims,
                                                          std::uint64_t asked_in_round, time now) {
  std::vector<codec::process_claim> overruling;
  if (const auto sender = claims_.find(from); sender != claims_.end()) {
    auto& own = sender->second;
    if (own.address != address && is_live(own, now)) return overruling;
    if (own.address == address) own.has_reported = true;
    if (own.address == address && is_live(own, now)) own.heard_at = now;
  }
  for (const auto& theirs : claims) {
    const auto own = claims_.find(theirs.node);
    if (own == claims_.end() || own->second.address == theirs.address) continue;
    const bool is_accepted = theirs.accepted_round != 0;
    const bool prevails = is_accepted == own->second.is_accepted ? from < self_ : is_accepted;
    if (!prevails && is_live(own->second, now)) continue;
    claims_.erase(own);
    overruling.push_back(theirs);
  }
  auto& peer = peers_[from];
  peer = {std::move(claims), std::max(peer.answered_round, asked_in_round), now};
  return overruling;
}

std::vector<raft::node_id> process_choice::settle(const std::vector<raft::node_id>& reachable,
                                                  time now) {
  std::vector<raft::node_id> accepted;
  for (auto& [node, own] : claims_) {
    if (own.is_accepted || !own.has_reported || !is_live(own, now)) continue;
    bool is_consulted = true;
    for (const auto id : reachable) {
      const auto peer = peers_.find(id);
      const bool has_answered = peer != peers_.end() && peer->second.answered_round >= own.round;
      is_consulted = is_consulted && (id == node || has_answered);
    }
    if (!is_consulted && now < own.made_at + timeout_) continue;
    if (!rival_at_peers(node, own.address, now).empty()) continue;
    own.is_accepted = true;
    accepted.push_back(node);
  }
  return accepted;
}

bool process_choice::accepts(raft::node_id node, const std::string& address) const {
  const auto own = claims_.find(node);
  return own != claims_.end() && own->second.is_accepted && own->second.address == address;
}

}  // namespace troupe::groups
