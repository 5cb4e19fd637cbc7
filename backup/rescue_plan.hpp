// rescue_plan: compares the directory with the replicas that survive, and derives the commands that
// make it describe them again. Pure: independent of how replicas are found and rescued.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/placement/directory/commands.hpp"
#include "cluster/placement/directory/records.hpp"

namespace troupe::groups {

struct surviving_replica {
  raft::node_id node;
  raft::group_id group;
  std::string name;
  raft::log_position log_end;
  raft::configuration peers;
  std::optional<placement::app_record> app{};  ///< of a shard
  bool is_running = true;                      ///< false: its processor is not registered
  std::optional<placement::generation> created{};  ///< of the replica, if it is of a kind's group
};

struct surviving_group {
  surviving_replica best;        ///< has the most up-to-date log
  placement::node_list nodes{};  ///< that run a replica
};

struct cluster_remains {
  std::map<std::string, surviving_group> known;  ///< by name, as are the others
  std::map<std::string, surviving_group> unknown;
  /// Shards without a surviving member, and the nodes that the directory has them on.
  std::map<std::string, placement::node_list> without_survivors;
};

/// Ignores replicas of removed groups, and those that are no member of their group.
cluster_remains find_remains(const placement::directory& state,
                             const std::vector<surviving_replica>& replicas);

struct rescue_choices {
  placement::node_list lost;
  std::vector<std::string> adopted{};    ///< of the unknown groups
  std::vector<std::string> recreated{};  ///< of the shards without survivors
};

/// Records each group's actual members, less the lost nodes, as its desired placement. Recreated
/// shards go to `reached` nodes, with ids from `new_id`. Ignores choices that do not apply.
std::vector<placement::command> commands_after_rescue(
    const placement::directory& state, const cluster_remains& remains, const rescue_choices& chosen,
    const placement::node_list& reached, const std::function<raft::group_id()>& new_id);

}  // namespace troupe::groups
