// restored_channels: keeps the groups of a restore from exchanging messages until all have their
// new states. Independent of how those are made. See docs/internals/backup.md.
//
// States are frozen if the backup has channels, or data may be replaced. Any other restore needs no
// freeze: a group that receives a message before its turn has data, and keeps it. The freeze is a
// cluster record, so the state has the backup's hash. It has the restored index, so a node that
// returns cannot thaw a later restore. A group that does not take its thaw within 30 s is reported
// as failed, and does not keep the others frozen.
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
