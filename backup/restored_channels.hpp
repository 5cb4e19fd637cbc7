// restored_channels: keeps the groups of a restore from exchanging messages until all have their
// new states. Independent of how those are made. See docs/internals/backup.md.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "backup/restore_plan.hpp"

namespace troupe {
class node;
}

namespace troupe::groups {

/// Lets the plan's groups send and receive again. Returns the causes for those that may still be
/// frozen. Safe to repeat, and without effect on the states of a later restore. Blocks.
std::map<std::string, std::string> thaw_restored(node& on, const restore_plan& plan,
                                                 const std::function<bool()>& is_stopped);

}  // namespace troupe::groups
