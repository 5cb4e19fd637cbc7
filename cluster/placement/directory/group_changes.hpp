// group_changes: the checks and edits of a group's record that several commands share. Only for
// apply_*.cpp and the rows. Independent of the commands.
#pragma once

#include "cluster/placement/directory/records.hpp"
#include "cluster/placement/directory/rejection.hpp"

namespace troupe::placement {

/// The list must be sorted, free of duplicates, not empty, and name only registered nodes.
outcome check_node_list(const directory& state, const node_list& nodes);

/// Starts a new generation. Members that it drops are leaving until that converges.
void set_desired(group_record& group, raft::configuration desired, generation now);

/// These two keep the nodes' move counts in step with the groups.
void begin_move(directory& state, group_record& group, move_record move);
void end_move(directory& state, group_record& group);

/// Whether a group, even a closing one, or a tombstone has the id.
bool is_used(const directory& state, group_id id);
group_record& insert_group(directory& state, group_id id, const std::string& name,
                           const std::string& app);
void withdraw_orders(directory& state, group_record& group);
/// Records `peers` as the group's actual members.
void reset_placement(directory& state, group_record& group, const raft::configuration& peers,
                     generation now);
/// The group has `peers`, and is to keep them.
void settle(group_record& group, const raft::configuration& peers);
/// The node's disk is gone, so it will never confirm a deletion. If it returns all the same, it may
/// have no tombstone, and must not take the initial configuration for the current one.
void forget_replicas(directory& state, node_id node);
/// Names the disk with which the node may start its groups from their initial configuration.
void set_initial_disk(directory& state, node_id node, std::uint64_t storage_id);
/// After the node's record was erased: no group counts on its vote any more.
void forget_voter(directory& state, node_id node);
void erase_group(directory& state, group_id id);
void replace_with_tombstone(directory& state, group_id id, generation now);

/// Removes a kind's group, and reserves its name until close_on() has been called for a majority.
void begin_closing(directory& state, group_id id, generation now);
/// The node has no replica of the closing group, and will never have one.
void close_on(directory& state, group_id id, node_id node);
void end_closing(directory& state, group_id id);

/// Does nothing unless the app's new shards are being built.
void abandon_resharding(directory& state, const std::string& app, std::string reason);

}  // namespace troupe::placement
