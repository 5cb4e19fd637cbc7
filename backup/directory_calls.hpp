// directory_calls: reads and changes the directory, for a thread that may block. Independent of the
// operation that needs it.
#pragma once

#include <chrono>
#include <memory>

#include "cluster/placement/directory/commands.hpp"
#include "cluster/placement/directory/records.hpp"
#include "raft/expected.hpp"
#include "troupe/error.hpp"
#include "troupe/group.hpp"

namespace troupe {
class node;
}

namespace troupe::groups {

/// Afterwards the node's view has everything that was committed before this call.
error catch_up_with_directory(node& on,
                              std::chrono::milliseconds timeout = query_options{}.timeout);
/// A linearizable read.
raft::expected<std::shared_ptr<const placement::directory>, error> current_directory(node& on);
error change_directory(node& on, const placement::command& asked);

}  // namespace troupe::groups
