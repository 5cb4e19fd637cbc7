#include "http/admin/kind_sums.hpp"

#include <algorithm>
#include <set>

#include "codec/group_name.hpp"
#include "codec/short_listing.hpp"

namespace troupe::http {
namespace {

bool has_problem(const group_status& group) {
  return !group.problems.empty() || group.replicas_differ;
}

/// Every new group is without a leader for a moment.
bool stays_leaderless(const group_status& group) {
  return group.core.soft.leader.is_none() && group.leaderless >= std::chrono::seconds{1};
}

/// The committed entries that this replica has not applied, or that a voter which it leads does not
/// have. A voter whose node is unreachable is not behind but down.
std::uint64_t lag_of(const node_status& node, const raft::core_status& core) {
  auto slowest = std::min(core.applied, core.commit);
  for (const auto& follower : core.progress) {
    // A new leader does not know its followers' logs yet.
    const bool is_known =
        !follower.match.is_none() && std::ranges::count(node.unreachable, follower.id) == 0;
    if (is_known && core.peers.is_voter(follower.id)) slowest = std::min(slowest, follower.match);
  }
  return core.commit.value() - slowest.value();
}

void add_counts(channel_status& sum, const channel_status& one) {
  sum.queued += one.queued;
  sum.queued_bytes += one.queued_bytes;
  sum.stalled_count += one.stalled_count;
  sum.gaps += one.gaps;
  sum.dropped_returns += one.dropped_returns;
}

}  // namespace

kind_sums sum_up_kinds(const node_status& node) {
  kind_sums sums;
  const auto count = [&](const group_status& group) {
    if (!group.is_of_kind) return;
    auto& sum = sums[group.app];
    ++sum.replicas;
    if (group.available && group.core.soft.role == raft::role::leader) {
      ++sum.led;
      add_counts(sum.channels, group.channels);
    }
    sum.leaderless += stays_leaderless(group) ? 1 : 0;
    sum.with_problem += has_problem(group) ? 1 : 0;
    sum.differing += group.replicas_differ ? 1 : 0;
    sum.pending_proposals += group.pending_proposals;
    sum.lag_entries = std::max(sum.lag_entries, lag_of(node, group.core));
    sum.apply_longest = std::max(sum.apply_longest, group.apply_longest);
  };
  for (const auto& group : node.groups) count(group);
  for (const auto& group : node.unregistered) count(group.stored);
  for (const auto& [kind, replicas] : node.not_started) sums[kind].with_problem += replicas;
  return sums;
}

void drop_ordinary_groups(node_status& node, const std::string& kept) {
  codec::short_listing listing;
  std::set<std::string> shown{kept};
  for (const auto needs_attention : {has_problem, stays_leaderless}) {
    for (const auto& group : node.groups) {
      if (!group.is_of_kind || !needs_attention(group) || shown.contains(group.name)) continue;
      if (listing.shows(group.name)) shown.insert(group.name);
    }
  }
  std::erase_if(node.groups,
                [&](const auto& g) { return g.is_of_kind && !shown.contains(g.name); });
  std::erase_if(node.unregistered, [&](const auto& g) {
    return g.stored.is_of_kind && g.stored.name != kept && !listing.shows(g.stored.name);
  });
}

void drop_groups_of_kinds(node_status& node) {
  // A stored group's kind may be unknown, such as when the program no longer adds it.
  std::erase_if(node.unregistered, [](const auto& g) {
    return g.stored.is_of_kind || !codec::kind_named_by(g.stored.name).empty();
  });
  std::erase_if(node.groups, [](const auto& g) { return g.is_of_kind; });
}

}  // namespace troupe::http
