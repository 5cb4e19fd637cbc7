// reports: what the nodes tell the directory's leader. Not replicated: a new leader starts with
// none. Independent of how reports travel; the caller drops those that have become too old.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <unordered_map>
#include <vector>

#include "cluster/placement/directory/records.hpp"
#include "raft/configuration.hpp"

namespace troupe::placement {

struct node_report {
  std::uint64_t disk_bytes = 0;
  std::uint64_t free_bytes = 0;
  node_list unreachable;  ///< the nodes that this one cannot reach
  std::uint8_t election_priority = 4;
  std::vector<group_id> unfit_to_lead{};  ///< sorted; groups whose replica here has a problem
  // The next two are set only for the planner, while every node holds every group.
  /// When a node that has just started wants its share of the leaders; 0: now.
  std::optional<std::uint64_t> share_in_ms{};
  /// Of a node with a lowered priority; sorted. The groups that no running node has handed to it.
  std::vector<group_id> elected{};
};

/// From a group's leader.
struct group_report {
  node_id leader;
  std::uint64_t bytes = 0;  ///< the size of one replica
  raft::configuration peers;
  node_list caught_up;  ///< members that respond and are up to date, including the leader
};

struct cluster_reports {
  std::map<node_id, node_report> nodes;
  /// A group without a leader has no report. Only looked up, so the order never matters.
  std::unordered_map<group_id, group_report> groups;
  /// How far a group's size may be off. Added to every size, so that noise moves no small shard.
  std::uint64_t size_error_bytes = 0;
  /// A kind's group below this size is small; see move_limits.hpp.
  std::uint64_t small_bytes = 0;
};

}  // namespace troupe::placement
