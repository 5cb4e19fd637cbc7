// status_report: a node's status with only some of its groups, for work on a batch of them.
#pragma once

#include <functional>
#include <vector>

#include "groups/tables/local_groups.hpp"
#include "troupe/node.hpp"

namespace troupe {

/// Like node::status().
void report_status(const node::internals& node, const std::vector<groups::group_entry_ptr>& asked,
                   std::function<void(node_status)> done);

}  // namespace troupe
