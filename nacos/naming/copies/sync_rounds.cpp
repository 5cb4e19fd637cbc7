#include "nacos/naming/copies/sync_rounds.hpp"

#include <algorithm>

namespace troupe::naming {

void sync_rounds::set_peers(const std::vector<raft::node_id>& others) {
  std::erase_if(peers_,
                [&](const auto& p) { return std::ranges::find(others, p.first) == others.end(); });
  for (const auto node : others) peers_.try_emplace(node);
}

std::optional<sync_rounds::outcome> sync_rounds::outcome_of(const ticket& t,
                                                            std::uint64_t now_ms) const {
  outcome out;
  for (const auto& [node, p] : peers_) {
    if (p.synced >= t.number) continue;
    if (!p.is_down) {
      const auto since_ms = std::min(t.taken_ms, p.asked.value_or(t).taken_ms);
      if (now_ms - since_ms < timeout_ms) return std::nullopt;
      out.is_complete = false;
    }
    out.missed.push_back(node);
  }
  return out;
}

bool sync_rounds::is_due(raft::node_id node) const {
  const auto found = peers_.find(node);
  if (found == peers_.end()) return false;
  const auto& p = found->second;
  return p.synced < last_ticket_ && !p.asked && !p.is_down;
}

void sync_rounds::asked(raft::node_id node, std::uint64_t now_ms) {
  peers_[node].asked = ticket{last_ticket_, now_ms};
}

void sync_rounds::answered(raft::node_id node, bool was_immediate, bool has_all) {
  const auto found = peers_.find(node);
  if (found == peers_.end()) return;
  auto& p = found->second;
  p.is_down = false;
  if (!was_immediate || !p.asked) return;
  if (has_all) p.synced = p.asked->number;
  p.asked.reset();
}

void sync_rounds::failed(raft::node_id node, bool was_immediate) {
  const auto found = peers_.find(node);
  if (found == peers_.end()) return;
  found->second.is_down = true;
  if (was_immediate) found->second.asked.reset();
}

}  // namespace troupe::naming
