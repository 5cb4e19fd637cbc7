// best_survivor: chooses the replica from which a group is rescued. Pure: independent of how the
// views were obtained. Inline, because troupectl does not link a node.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "groups/rescue_view.hpp"
#include "raft/expected.hpp"

namespace troupe::groups {

/// The position of the most up-to-date log (Raft §5.4.1) among `all`, which are members and not
/// empty. A group is rescued only if all survivors responded, because one that did not may have a
/// longer log. The nodes `without_replica` are known to hold none. The error may pass by itself.
inline raft::expected<std::size_t, std::string> best_survivor(
    const std::vector<rescue_view>& all, const std::vector<raft::node_id>& without_replica) {
  const auto has = [](const auto& nodes, raft::node_id id) {
    return std::ranges::find(nodes, id) != nodes.end();
  };
  const auto obstacle = [](const rescue_view& on, const std::string& what) {
    return raft::unexpected("node " + to_string(on.self) + ' ' + what);
  };
  const auto best = std::ranges::max_element(
      all, {}, [](const rescue_view& v) { return std::pair(v.last_term, v.last_index); });
  std::vector<raft::node_id> responded;
  for (const auto& each : all) {
    if (!has(responded, each.self)) responded.push_back(each.self);
    const bool is_member = has(best->reached, each.self) || has(best->lost, each.self);
    // A replica that has missed its removal still counts on some of the members. After a rescue,
    // they would not accept its connection.
    const bool is_outdated =
        std::ranges::any_of(each.reached, [&](auto id) { return has(best->reached, id); });
    if (is_member || is_outdated || each.quorum != quorum_state::present) continue;
    return obstacle(each, "was removed by a rescue and is running in a second cluster: stop it");
  }
  // A node on a copied directory votes only after contacting every voter. The last survivor needs
  // only its own vote.
  const bool is_last = responded.size() == 1 && best->quorum != quorum_state::present;
  for (const auto& each : all) {
    if (!each.is_copy || is_last) continue;
    return obstacle(each,
                    "runs on a copy of its data directory and has no leader. If no other node can "
                    "be started, create the file accept-copy in it and restart the node, or use "
                    "troupectl restore");
  }
  const auto position = static_cast<std::size_t>(best - all.begin());
  if (best->quorum == quorum_state::present) return position;
  for (const auto& each : all) {
    if (each.quorum == quorum_state::fading) return obstacle(each, "still has a leader");
    if (has(best->lost, each.self)) {
      return obstacle(each, "runs, but node " + to_string(best->self) +
                                " cannot reach it: check the network and --members");
    }
    for (const auto other : each.reached) {
      if (has(responded, other) || has(without_replica, other)) continue;
      return obstacle(each, "reaches node " + to_string(other) +
                                ", which has not responded with a replica: check the network, or "
                                "stop it if it has no data");
    }
  }
  return position;
}

}  // namespace troupe::groups
