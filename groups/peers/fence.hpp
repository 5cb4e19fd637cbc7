// fence: decides whether this node is the stale side of a rejected connection, because a rescue has
// given it up. A fenced node stops serving and keeps its data. Pure; docs/internals/backup.md.
//
// The receiver of a notice is fenced only if all of this holds:
// - The notice is the response to its own hello. That excludes a clone, or an unknown peer at
//   another address.
// - It names this node's storage ID, and the cluster IDs do not differ. That excludes a
//   replacement, another cluster, and one that was restored from a backup.
// - The sender and the rescuer are members here, with the same storage IDs. That excludes a side
//   that has removed or replaced the rescuer.
// - No rescue on this node has given up the rescuer. That excludes two rescued sides.
// - The rescuer does not accept this node's link. That excludes an outdated notice.
//
// A fenced node stores the notice and rejects every peer. Its replicas load their state, and report
// the problem `conflict`. A rescuer whose own data directory is a copy records no notice.
#pragma once

#include "codec/membership.hpp"
#include "codec/rescue_notice.hpp"
#include "groups/peers/handshake.hpp"

namespace troupe::groups {

/// What a node knows when a peer that it has dialed rejects it with a notice.
struct fence_inputs {
  codec::node_storage self;
  cluster_identity cluster;
  codec::known_nodes known;
  codec::rescue_notice own_rescues;   ///< those that were made on this node
  bool is_linked_to_rescuer = false;  ///< the node that the notice names as such accepts this one
};

/// Whether the notice proves that the cluster has continued without this node. Stopping a healthy
/// cluster is worse than missing a stale one, so every doubt gives false.
bool proves_given_up(const codec::rescue_notice& notice, const introduction& sender,
                     const fence_inputs& here);

/// The part of a rescuer's record that it may send: the nodes that it rejects at present.
codec::rescue_notice still_given_up(codec::rescue_notice record, const codec::known_nodes& known);

}  // namespace troupe::groups
