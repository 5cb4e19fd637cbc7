// group_table: one row for each group of a cluster: where its replicas and its leader are, and
// whether it is whole. Unlike a finding, a row shows the present moment, so a group has no leader
// during every election. A pure function of a survey, independent of how rows are counted or shown.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/health/cluster_picture.hpp"

namespace troupe::health {

struct group_row {
  std::string name;
  std::string app{};  ///< or kind; empty for a group that is on every node
  bool is_of_kind = false;
  node_id leader{};
  raft::log_index commit{};  ///< as its leader reports it
  std::uint64_t bytes = 0;   ///< of one replica; an estimate

  std::vector<node_id> voters{};  ///< during a move, those from before it
  std::vector<node_id> learners{};
  std::vector<node_id> out_of_service{};  ///< voters that are down, or whose replica does not work
  // Of a move in progress.
  std::string_view move_reason{};
  std::vector<node_id> arriving{};
  std::vector<node_id> leaving{};

  // Both are false for a kind's group that is being created or removed.
  bool is_leaderless = false;
  bool has_missing_replica = false;

  // The next two fields are empty unless the leader has reported.
  /// The members that are catching up, each with the committed entries that it has yet to apply.
  std::map<node_id, std::uint64_t> catching_up{};
  std::optional<quota_report> quota{};  ///< if it has a limit

  bool is_measured = false;  ///< its leader has reported `bytes`
};

/// Without the directory. First the groups that are on every node, and then by app or kind: shards
/// by their numbers, and other groups by their names.
std::vector<group_row> group_table(const cluster_picture& cluster);

}  // namespace troupe::health
