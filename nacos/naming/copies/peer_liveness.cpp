#include "nacos/naming/copies/peer_liveness.hpp"

#include <algorithm>

namespace troupe::naming {

namespace {

/// The pause between two requests grows with the number of services that the first one found
/// changed. A single change is therefore fetched at once, and a busy owner's changes in batches.
constexpr std::uint64_t pause_per_service_ms = 1;
constexpr std::uint64_t pause_ms_max = 20;
constexpr std::uint64_t pause_after_failure_ms = 500;
/// The peer may be starting, or may be upgraded.
constexpr std::uint64_t pause_after_refusal_ms = 1'000;
/// One request waits for changes; a second one carries urgent visits.
constexpr std::uint32_t unanswered_max = 2;

std::uint64_t pause_after(const sync_response& response) {
  std::uint64_t pause_ms = 0;
  for (const auto& update : response.updates) {
    if (!update.complete) return 0;
    // Relayed changes may be discarded, and the peer then returns them again at once.
    if (update.of.who != response.from.who) continue;
    const service_key* last = nullptr;
    for (const auto& change : update.changes) {
      if (last == nullptr || *last != change.name.service) pause_ms += pause_per_service_ms;
      last = &change.name.service;
    }
  }
  // A peer that responds at once without changes must not be asked in a tight loop.
  return pause_ms == 0 ? pause_ms_max : std::min(pause_ms, pause_ms_max);
}

}  // namespace

void peer_liveness::set_peers(const std::vector<raft::node_id>& others) {
  std::erase_if(others_, [&](const auto& o) {
    return std::find(others.begin(), others.end(), o.first) == others.end();
  });
  for (const auto node : others) others_.try_emplace(node);
}

std::vector<raft::node_id> peer_liveness::all() const {
  std::vector<raft::node_id> out;
  out.reserve(others_.size());
  for (const auto& [node, o] : others_) out.push_back(node);
  return out;
}

bool peer_liveness::is_due(raft::node_id node, std::uint64_t now_ms, bool is_urgent) const {
  const auto found = others_.find(node);
  if (found == others_.end() || now_ms < found->second.next_ms) return false;
  return found->second.unanswered < (is_urgent ? unanswered_max : 1);
}

std::uint64_t peer_liveness::pause_left_ms(raft::node_id node, std::uint64_t now_ms) const {
  const auto found = others_.find(node);
  return found == others_.end() ? 0 : std::max(found->second.next_ms, now_ms) - now_ms;
}

void peer_liveness::asked(raft::node_id node, std::uint64_t now_ms) {
  auto& o = others_[node];
  ++o.unanswered;
  o.asked_ms = now_ms;
  o.next_ms = now_ms + pause_ms_max;
}

void peer_liveness::answered(raft::node_id node, const sync_response& response,
                             std::uint64_t now_ms) {
  const auto found = others_.find(node);
  if (found == others_.end()) return;
  auto& o = found->second;
  if (o.unanswered > 0) --o.unanswered;
  o.answered_ms = now_ms;
  o.has_answered = true;
  o.has_failed = false;
  o.has_copies = true;
  o.response = {response.from, response.time_ms, response.ready, response.known_owners, {}};
  o.next_ms = o.asked_ms + pause_after(response);
}

void peer_liveness::failed(raft::node_id node, bool has_no_copies, std::uint64_t now_ms) {
  const auto found = others_.find(node);
  if (found == others_.end()) return;
  auto& o = found->second;
  if (o.unanswered > 0) --o.unanswered;
  o.next_ms = now_ms + (has_no_copies ? pause_after_refusal_ms : pause_after_failure_ms);
  o.has_failed = true;
  if (!has_no_copies) return;
  o.answered_ms = now_ms;
  o.has_answered = true;
  o.has_copies = false;
}

std::optional<instance_owner> peer_liveness::owner_at(raft::node_id node) const {
  const auto found = others_.find(node);
  if (found == others_.end() || !found->second.has_copies) return std::nullopt;
  return found->second.response.from.who;
}

bool peer_liveness::reaches(const instance_owner& who, std::uint64_t now_ms,
                            std::uint64_t within_ms) const {
  const auto found = others_.find(who.node);
  return found != others_.end() && found->second.has_copies &&
         found->second.response.from.who == who && is_heard(found->second, now_ms, within_ms);
}

bool peer_liveness::reaches_majority(std::uint64_t now_ms, std::uint64_t within_ms) const {
  const auto heard = 1 + std::count_if(others_.begin(), others_.end(), [&](const auto& o) {
                       return is_heard(o.second, now_ms, within_ms);
                     });
  return static_cast<std::size_t>(heard) * 2 > others_.size() + 1;
}

std::vector<owner_status> peer_liveness::heard(std::uint64_t now_ms) const {
  std::vector<owner_status> out;
  for (const auto& [node, o] : others_) {
    if (!o.has_copies || !is_heard(o, now_ms, silent_after_ms)) continue;
    out.push_back({o.response.from.who, now_ms - o.answered_ms, o.response.from.leaving});
  }
  return out;
}

std::vector<raft::node_id> peer_liveness::ready(std::uint64_t now_ms) const {
  std::vector<raft::node_id> out;
  for (const auto& [node, o] : others_) {
    const bool takes_clients = o.has_copies && o.response.ready && !o.response.from.leaving;
    if (takes_clients && is_heard(o, now_ms, late_after_ms)) out.push_back(node);
  }
  return out;
}

bool peer_liveness::is_unavailable(raft::node_id node) const {
  const auto found = others_.find(node);
  if (found == others_.end()) return true;
  // The first request fails while the link comes up; the one in flight may succeed.
  return found->second.has_failed && found->second.unanswered == 0;
}

std::span<const owner_status> peer_liveness::known_to(raft::node_id node,
                                                      std::uint64_t now_ms) const {
  const auto found = others_.find(node);
  if (found == others_.end()) return {};
  const auto& o = found->second;
  if (!o.has_copies || !is_heard(o, now_ms, late_after_ms)) return {};
  return o.response.known_owners;
}

raft::node_id peer_liveness::best_source(const instance_owner& who, std::uint64_t now_ms) const {
  raft::node_id best;
  std::uint64_t most = 0;
  for (const auto& [node, o] : others_) {
    for (const auto& h : known_to(node, now_ms)) {
      if (h.who != who) continue;
      if (h.remembered == 0) return node;
      if (h.remembered <= most) continue;
      most = h.remembered;
      best = node;
    }
  }
  return best;
}

}  // namespace troupe::naming
