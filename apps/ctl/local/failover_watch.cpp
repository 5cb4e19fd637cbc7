#include "apps/ctl/local/failover_watch.hpp"

#include <algorithm>

namespace troupe::apps::local {
namespace {

/// A node that the launcher did not start counts as running. So do voters that are not known yet.
bool has_quorum(const group_view& group, const cluster_status& nodes) {
  const auto lost = std::ranges::count_if(group.voters, [&](int id) {
    const auto* node = find_node(nodes, id);
    return node != nullptr && node->is_disturbed();
  });
  return lost == 0 || 2 * lost < std::ssize(group.voters);
}

}  // namespace

void add_views(group_views& all, const nlohmann::json& response, const cluster_status& nodes) {
  for (const auto& group : response.at("groups")) {
    group_view view{group.at("term"), 0, group.at("commit"), group.at("last")};
    for (const auto& member : group.at("members")) {
      if (member.at("voter") == true) view.voters.push_back(member.at("id"));
    }
    // Only a leader that the launcher did not start is taken from a follower's report.
    const int leader = group.at("leader").is_null() ? 0 : group.at("leader").at("id").get<int>();
    if (group.at("role") == "leader" || find_node(nodes, leader) == nullptr) view.leader = leader;
    auto& known = all[group.at("name")];
    if (view.term > known.term || (view.term == known.term && known.leader == 0)) {
      known = std::move(view);
    }
  }
}

failover_watch::failover_watch(const group_views& before, const cluster_status& nodes_before,
                               int victim)
    : victim_(victim) {
  for (const auto& [name, group] : before) {
    if (group.leader != 0 && has_quorum(group, nodes_before)) writable_.emplace(name, group);
  }
}

void failover_watch::observe(const group_views& now, const cluster_status& nodes,
                             std::chrono::milliseconds elapsed) {
  auto all = now;
  for (const auto& [name, group] : writable_) all.emplace(name, group_view{.voters = group.voters});
  for (const auto& [name, group] : all) {
    const auto old = writable_.find(name);
    const bool was_writable = old != writable_.end();
    if (!has_quorum(group, nodes)) {
      affected_[name] = {.has_quorum = false, .was_writable = was_writable};
      continue;
    }
    if (was_writable && old->second.leader != victim_) continue;
    auto& result = affected_[name];
    result.has_quorum = true;
    result.was_writable = was_writable;
    if (result.resumed_after || group.leader == 0) continue;
    auto& first = first_seen_[name];
    if (first.term != group.term) first = group;
    if (group.commit < first.last) continue;
    result.leader = group.leader;
    result.resumed_after = elapsed;
  }
}

void failover_watch::forget_missing(const group_views& now) {
  std::erase_if(affected_, [&](const auto& each) {
    return each.second.has_quorum && !now.contains(each.first);
  });
}

std::string failover_watch::pending() const {
  for (const auto& [name, group] : affected_) {
    if (group.has_quorum && !group.resumed_after) return name;
  }
  return {};
}

}  // namespace troupe::apps::local
