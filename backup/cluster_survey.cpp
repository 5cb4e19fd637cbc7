#include "backup/cluster_survey.hpp"

#include <algorithm>

#include "backup/awaited.hpp"
#include "groups/requests/clock_service.hpp"
#include "node/node_internals.hpp"

namespace troupe::groups {

std::vector<raft::node_id> reached_nodes(node& from) {
  std::vector nodes{from.inside().facts->self};
  for (const auto& other : from.inside().others->others()) {
    if (other.is_connected) nodes.push_back(other.node);
  }
  std::ranges::sort(nodes);
  return nodes;
}

codec::group_level agreed_level(node& from) {
  return from.inside().facts->nodes->agreed();
}

bool is_level_rising(node& from) {
  const auto& facts = *from.inside().facts;
  return facts.nodes->agreed() < facts.nodes->common_level(facts.level_max);
}

std::uint64_t median_time_ms(node& from) {
  constexpr std::chrono::seconds timeout{3};
  const auto& parts = from.inside();
  const auto nodes = reached_nodes(from);
  std::vector<awaited<result>> replies(nodes.size());
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (nodes[i] == parts.facts->self) {
      parts.others->answer(clock_part, {}, replies[i].taker());
    } else {
      parts.others->ask(nodes[i], clock_part, {}, timeout, replies[i].taker());
    }
  }
  std::vector<std::uint64_t> times_ms;
  for (auto& reply : replies) {
    const auto [wall_ms, cluster_ms] = clocks_in(reply.wait(raft::unexpected(no_response())));
    if (wall_ms != 0) times_ms.push_back(cluster_ms != 0 ? cluster_ms : wall_ms);
  }
  std::ranges::sort(times_ms);
  return times_ms.empty() ? system_now_ms() : times_ms[(times_ms.size() - 1) / 2];
}

}  // namespace troupe::groups
