// record_rules: the commands that make the directory's records match the nodes and groups that
// exist. Pure: independent of when they are proposed.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/placement/directory/commands.hpp"

namespace troupe::groups {

/// For a member of the directory's group; none if its record is current. A program that `is_adding`
/// withdraws no app or processor yet, so that a restart does not look like their removal.
std::optional<placement::register_node> registration(const placement::directory& state,
                                                     raft::node_id self,
                                                     placement::node_description own,
                                                     bool is_adding);

/// The stable configuration that `peers` is or leads to, without the nodes that have no record.
raft::configuration recorded_part(const placement::directory& state, raft::configuration peers);

/// What the directory's leader knows from its own replicas.
struct actual_groups {
  std::map<raft::group_id, std::string> plain;  ///< those that run here, including the directory
  /// Empty if unknown.
  std::function<raft::configuration(raft::group_id)> configuration_of;
  /// False for a plain group after its removal.
  std::function<bool(raft::group_id)> is_founded;
  placement::node_list unreachable;
  bool may_take_over = false;  ///< the directory's feature level allows it
};

/// For the directory's leader. Records plain groups and their removal, and removes the nodes that
/// have left their groups. Until the directory has taken over, it also records every group's
/// voters, and which nodes are members. Ask again once the commands are applied: some depend on
/// others, and at most `commands_max` are returned.
std::vector<placement::command> corrections(const placement::directory& state,
                                            const actual_groups& actual, std::size_t commands_max);

}  // namespace troupe::groups
