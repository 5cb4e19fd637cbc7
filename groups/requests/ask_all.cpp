#include "groups/requests/ask_all.hpp"

#include <algorithm>
#include <utility>

#include "actors/gather.hpp"

namespace troupe::groups {

std::vector<raft::node_id> nodes_to_ask(const neighbours& peers, raft::node_id self,
                                        asked_nodes which) {
  std::vector<raft::node_id> nodes;
  if (!self.is_none()) nodes.push_back(self);
  for (const auto& other : peers.others()) {
    if (other.is_connected || which == asked_nodes::all) nodes.push_back(other.node);
  }
  std::ranges::sort(nodes);
  return nodes;
}

void ask_all(const neighbours& peers, raft::node_id self, asked_nodes which,
             const std::string& part, const raft::bytes& payload, std::chrono::milliseconds timeout,
             std::function<void(node_replies)> done) {
  const auto nodes = nodes_to_ask(peers, self, which);
  node_replies dropped;
  for (const auto id : nodes) {
    dropped.emplace(id, raft::unexpected(error{error_code::outcome_unknown, "no response", {}}));
  }
  const actors::gather<node_replies> all(std::move(done), std::move(dropped));
  for (const auto id : nodes) {
    auto add = all.callback([id](node_replies& to, result r) { to.at(id) = std::move(r); });
    if (id == self) {
      peers.answer(part, payload, std::move(add));
    } else {
      peers.ask(id, part, payload, timeout, std::move(add));
    }
  }
}

}  // namespace troupe::groups
