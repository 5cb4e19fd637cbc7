// group_changes: the checks and edits of a group's record that several commands share. Only for
// apply_*.cpp and the rows. Independent of the commands.
#pragma once

#include "placement/directory/records.hpp"
#include "placement/directory/rejection.hpp"

namespace troupe::placement {

/// The list must be sorted, free of duplicates, not empty, and name only registered nodes.
outcome check_node_list(const directory& state, const node_list& nodes);

/// Starts a new generation. Members that it drops are leaving until that converges.
void set_desired(group_record& group, raft::configuration desired, generation now);

/// These two keep the nodes' move counts in step with the groups.
void begin_move(directory& state, group_record& group, move_record move);
void end_move(directory& state, group_record& group);

}  // namespace troupe::placement
