#include "backup/cluster_survey.hpp"

#include <algorithm>

#include "backup/awaited.hpp"
#include "cluster/placement/directory/records.hpp"
#include "groups/requests/ask_all.hpp"
#include "groups/requests/clock_service.hpp"
#include "node/node_internals.hpp"
#include "node/status_report.hpp"
#include "raft/rescue.hpp"

namespace troupe::groups {

std::vector<raft::node_id> reached_nodes(node& from) {
  return nodes_to_ask(*from.inside().others, from.inside().facts->self, asked_nodes::connected);
}

std::map<raft::group_id, group_status> local_statuses(node& on,
                                                      const std::vector<raft::group_id>& groups) {
  std::vector<group_entry_ptr> asked;
  for (const auto id : groups) {
    if (auto entry = on.inside().groups->find(id)) asked.push_back(std::move(entry));
  }
  awaited<node_status> answer;
  report_status(on.inside(), asked, answer.taker());
  std::map<raft::group_id, group_status> all;
  for (auto& status : answer.wait({}).groups) all.emplace(status.id, std::move(status));
  return all;
}

bool has_directory(node& from) {
  return from.inside().facts->nodes->founding_of(placement::directory_group).is_founded;
}

bool reaches_directory(node& from) {
  if (!has_directory(from)) return false;
  const auto peers = from.inside().facts->nodes->configuration_of(placement::directory_group);
  const auto reached = reached_nodes(from);
  auto away = peers.members();
  std::erase_if(away, [&](raft::node_id id) { return placement::has(reached, id); });
  return raft::has_quorum_without(peers, away);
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
  awaited<node_replies> replies;
  ask_all(*parts.others, parts.facts->self, asked_nodes::connected, clock_part, {}, timeout,
          replies.taker());
  std::vector<std::uint64_t> times_ms;
  for (const auto& [id, reply] : replies.wait({})) {
    const auto [wall_ms, cluster_ms] = clocks_in(reply);
    if (wall_ms != 0) times_ms.push_back(cluster_ms != 0 ? cluster_ms : wall_ms);
  }
  std::ranges::sort(times_ms);
  return times_ms.empty() ? system_now_ms() : times_ms[(times_ms.size() - 1) / 2];
}

}  // namespace troupe::groups
