// directory_wakeups: wakes the replicas that a change of the directory concerns, so that none has
// to poll it.
#pragma once

#include <memory>

#include "groups/tables/node_parts.hpp"

namespace troupe::groups {

/// For as long as the result lives. Null if the node has no directory.
[[nodiscard]] std::shared_ptr<void> wake_on_directory_changes(const node_parts& node);

}  // namespace troupe::groups
