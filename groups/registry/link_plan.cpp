#include "groups/registry/link_plan.hpp"

#include "codec/address.hpp"

namespace troupe::groups {
namespace {

/// Only a handshake shows which data directory is at the other end of a link. Another is needed if
/// the peer table now names a different storage ID, or has forgotten it because the node was added
/// again.
bool needs_handshake(const codec::known_node& linked, const codec::known_node& now) {
  if (linked.birth != 0) return now.birth != linked.birth;
  return now.birth == 0 && now.added != linked.added;
}

}  // namespace

bool link_plan::must_close(raft::node_id node, const codec::known_nodes& wanted, time_point now,
                           changes& out) {
  const auto found = wanted.find(node);
  if (found == wanted.end()) {
    const auto [until, is_new] = leaving_.try_emplace(node, now + kept_after_removal);
    if (is_new) out.has_node_left = out.must_repeat = true;
    return now >= until->second;
  }
  const auto& linked = linked_.at(node);
  if (needs_handshake(linked, found->second)) {
    if (found->second.birth != 0) out.has_node_left = true;
    return true;
  }
  // A node that comes back before its old link is closed gets a new one.
  return found->second.address != linked.address || leaving_.contains(node);
}

link_plan::changes link_plan::update(codec::known_nodes nodes, raft::node_id self, time_point now) {
  std::erase_if(nodes,
                [self](const auto& node) { return node.first == self || node.second.removed; });
  changes out;
  for (const auto& [node, known] : linked_) {
    if (must_close(node, nodes, now, out)) out.to_close.push_back(node);
  }
  for (const auto node : out.to_close) {
    linked_.erase(node);
    leaving_.erase(node);
  }
  for (const auto& [node, known] : nodes) {
    if (!linked_.contains(node)) {
      if (!codec::split_address(known.address)) continue;
      out.to_open.push_back(node);
    }
    linked_[node] = known;
  }
  return out;
}

}  // namespace troupe::groups
