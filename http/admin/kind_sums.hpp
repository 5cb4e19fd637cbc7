// kind_sums: sums up a node's replicas of each kind, so that what is shown of them does not grow
// with their number. Pure, and independent of the format.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>

#include "troupe/status.hpp"

namespace troupe::http {

struct kind_sum {
  std::uint64_t replicas = 0;
  std::uint64_t led = 0;  ///< by this node
  std::uint64_t leaderless = 0;
  std::uint64_t with_problem = 0;  ///< also those that have not started, unlike `replicas`
  std::uint64_t differing = 0;     ///< from a replica on another node
  std::uint64_t pending_proposals = 0;
  channel_status channels{};  ///< only the counts, of the groups that this node leads
  // The highest of any one replica.
  std::uint64_t lag_entries = 0;
  std::chrono::nanoseconds apply_longest{};
};
using kind_sums = std::map<std::string, kind_sum>;

kind_sums sum_up_kinds(const node_status& node);

/// Leaves of each kind only the group `kept`, and a few that need attention: first those with a
/// problem, and then those that have had no leader for a second.
void drop_ordinary_groups(node_status& node, const std::string& kept = {});

/// Leaves no group of a kind, because their names may be those of customers.
void drop_groups_of_kinds(node_status& node);

}  // namespace troupe::http
