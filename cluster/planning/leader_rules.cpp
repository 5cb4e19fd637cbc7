#include "cluster/planning/leader_rules.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <utility>

#include "cluster/placement/planner/stages.hpp"
#include "groups/member/leader_preference.hpp"

namespace troupe::groups {
namespace {

using placement::cluster_reports;
using placement::group_report;

/// A node that has not reported counts as having the default, the highest.
std::uint8_t priority_in(const cluster_reports& reports, raft::node_id id) {
  const auto* node = placement::lookup(reports.nodes, id);
  return node != nullptr ? node->election_priority : priority_of_leaders;
}

bool is_fit(const cluster_reports& reports, raft::node_id id, raft::group_id group) {
  const auto* node = placement::lookup(reports.nodes, id);
  return node != nullptr && !std::ranges::binary_search(node->unfit_to_lead, group);
}

/// Of the `candidates` with the highest priority, the one that the group prefers.
raft::node_id preferred_among(const cluster_reports& reports, raft::group_id group,
                              placement::node_list candidates) {
  std::uint8_t highest = 0;
  for (const auto id : candidates) highest = std::max(highest, priority_in(reports, id));
  std::erase_if(candidates, [&](auto id) { return priority_in(reports, id) < highest; });
  const auto peers = raft::make_configuration(std::move(candidates));
  const auto first = std::ranges::find_if(
      peers.voters, [&](auto id) { return leading_rank(group, peers, id) == 0; });
  return first != peers.voters.end() ? *first : raft::node_id{};
}

/// The node that wants this group as part of its share, if any.
raft::node_id claimant_of(const cluster_reports& reports, raft::group_id group,
                          const group_report& led) {
  const auto now = priority_in(reports, led.leader);
  auto voters = led.peers.voters;
  // A node that is down keeps its share, but not at the price of a leader with a lower priority.
  if (now < priority_of_leaders) {
    std::erase_if(voters, [&](auto id) { return !reports.nodes.contains(id); });
  }
  const auto id = preferred_among(reports, group, std::move(voters));
  if (id == led.leader || !is_fit(reports, id, group)) return {};
  const auto& node = reports.nodes.at(id);
  // A node with a lowered priority takes no share from its equals.
  const bool is_entitled =
      node.election_priority == priority_of_leaders || node.election_priority > now;
  return node.share_in_ms == 0 && is_entitled ? id : raft::node_id{};
}

/// A voter with a higher priority that can lead now, if the leader has merely been elected.
raft::node_id better_leader_of(const cluster_reports& reports, raft::group_id group,
                               const group_report& led) {
  const auto& leader = reports.nodes.at(led.leader);
  if (!std::ranges::binary_search(leader.elected, group)) return {};
  auto voters = led.peers.voters;
  std::erase_if(voters, [&](auto id) {
    return !placement::has(led.caught_up, id) || !is_fit(reports, id, group) ||
           priority_in(reports, id) <= leader.election_priority;
  });
  return preferred_among(reports, group, std::move(voters));
}

}  // namespace

bool has_leader_wishes(const cluster_reports& reports) {
  std::uint8_t highest = 0;
  for (const auto& [id, node] : reports.nodes) highest = std::max(highest, node.election_priority);
  return std::ranges::any_of(reports.nodes, [&](const auto& each) {
    const auto& node = each.second;
    return node.share_in_ms == 0 || (!node.elected.empty() && node.election_priority < highest);
  });
}

leader_plan plan_leaders(const cluster_reports& reports) {
  leader_plan out;
  for (const auto& [id, node] : reports.nodes) {
    if (node.share_in_ms == 0) out.served.push_back(id);
  }
  // The directory goes last: its transfer ends this planner.
  std::vector<raft::group_id> in_turn;
  in_turn.reserve(reports.groups.size());
  for (const auto& [id, led] : reports.groups) in_turn.push_back(id);
  std::ranges::sort(in_turn, std::greater{});
  for (const auto group : in_turn) {
    const auto& led = reports.groups.at(group);
    auto to = claimant_of(reports, group, led);
    std::erase(out.served, to);
    if (!placement::has(led.caught_up, to)) to = better_leader_of(reports, group, led);
    if (to.is_none() || led.peers.is_joint()) continue;
    out.transfers.push_back({group, led.leader, to, placement::transfer_reason::leader_count});
  }
  return out;
}

std::vector<placement::leader_transfer> take_batch(std::vector<placement::leader_transfer>& all) {
  std::vector<placement::leader_transfer> batch;
  std::map<raft::node_id, std::uint32_t> received;
  for (const auto& transfer : std::exchange(all, {})) {
    (++received[transfer.to] <= placement::transfers_per_node_max ? batch : all)
        .push_back(transfer);
  }
  return batch;
}

}  // namespace troupe::groups
