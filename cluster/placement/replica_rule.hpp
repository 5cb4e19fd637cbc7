// replica_rule: whether a node creates, keeps, reports or deletes its replica of one group. The
// node performs the action and asks again; after a crash it continues from what is on disk.
// Independent of how replicas are stored and started.
//
// A node starts the replicas that have entries without a quorum of the directory. It creates or
// starts one only if its program registers the app with the same shard count. A replica that the
// directory does not account for keeps running, unless its name belongs to a newer group.
#pragma once

#include <cstdint>
#include <optional>

#include "cluster/placement/directory/records.hpp"
#include "codec/tombstone.hpp"
#include "raft/configuration.hpp"
#include "raft/output.hpp"

namespace troupe::placement {

using codec::tombstone;

/// What a node durably holds of one group.
struct stored_replica {
  /// The generation that created the replica; zero if it is older than the directory. None: the
  /// node has no replica.
  std::optional<generation> created;
  raft::hard_state hard;  ///< of the replica
  std::optional<placement::tombstone> tombstone;
  bool is_of_kind = false;
  /// It is about to start as an initial member with an empty log. The disk may have been rolled
  /// back, so only a current directory can tell whether the group is still new.
  bool would_start_empty = false;
};

/// What the node's replica of the directory says about one group. It may be arbitrarily old.
struct group_view {
  const group_record* record = nullptr;
  std::optional<generation> removed;
  bool is_admitted = false;      ///< the directory knows this node with its current storage ID
  bool is_linearizable = false;  ///< read after a read index, for this decision
  bool is_awaited = false;       ///< the group is closing, and waits for this node
  /// Without placement a tool may add any node to the group, so each has a replica that waits.
  bool is_on_every_node = false;
};

/// `stored` is needed to recognize that a kind's group was removed.
group_view view_of(const directory& state, group_id group, node_id self, std::uint64_t storage_id,
                   const stored_replica& stored = {});

enum class replica_action : std::uint8_t {
  none,
  read_directory,  ///< ask again with a linearizable view
  create,          ///< from seed_of()
  keep,
  keep_and_report,   ///< the directory does not account for this replica
  write_tombstone,   ///< stop the replica, then sync tombstone_of()
  erase_state,       ///< keep the tombstone
  confirm_deletion,  ///< with the tombstone's order, if there is one
  forget,            ///< erase the tombstone too: the group is gone, and its id never returns
};

replica_action decide_replica(node_id self, const group_view& view, const stored_replica& stored);

/// What a new replica starts with.
struct replica_seed {
  generation created;
  raft::configuration initial;  ///< empty: the replica waits to be added
  raft::hard_state hard;
  raft::log_position votes_only_from;  ///< it votes only for logs that contain this entry
};

/// For replica_action::create.
replica_seed seed_of(node_id self, std::uint64_t storage_id, const group_record& group,
                     const stored_replica& stored);

/// For replica_action::write_tombstone. `stored.hard` must be read after the replica has stopped.
tombstone tombstone_of(node_id self, const group_view& view, const stored_replica& stored);

}  // namespace troupe::placement
