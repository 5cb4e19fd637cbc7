// replica_comparison: compares all replicas of a group on request. Independent of HTTP.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "troupe/node.hpp"

namespace troupe::groups {

struct comparison_report {
  raft::log_index index;
  bool are_equal = false;                ///< false also if a member did not take part
  std::vector<raft::node_id> differing;  ///< from this node
};

/// As content_checker::compare().
void compare_replicas(node& on, const std::string& group,
                      std::function<void(const raft::expected<comparison_report, error>&)> done);

}  // namespace troupe::groups
