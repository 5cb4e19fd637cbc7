// group_removal: erases an unregistered group on every node of the cluster. The first round asks
// all nodes whether they may erase it, and the second erases it. No progress is recorded: a node
// that has not erased the group still reports it, and repeating the removal completes it.
// Independent of how a node erases a group. Never blocks.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "groups/tables/neighbours.hpp"
#include "node/stored_groups.hpp"

namespace troupe::groups {

struct removal_parts {
  raft::node_id self;
  std::weak_ptr<neighbours> others;
  std::weak_ptr<stored_groups> stored;
  std::shared_ptr<actors::apply_monitors> monitors;
};

/// From now on this node takes part in removals that other nodes coordinate.
void serve_removals(const removal_parts& node);

/// See node::remove_group.
void remove_everywhere(const removal_parts& node, const std::string& group,
                       std::function<void(error)> done);

}  // namespace troupe::groups
