// copy_messages: the requests and responses that sync ephemeral instances between nodes.
// Independent of encoding and links.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "nacos/naming/service.hpp"
#include "raft/types.hpp"

namespace troupe::naming {

/// A node that has not responded for this long is unresponsive.
inline constexpr std::uint64_t silent_after_ms = 10'000;

/// One run of one node. A restarted node is a new owner, so its empty state replaces nothing and
/// the instances of its previous run expire normally.
struct instance_owner {
  raft::node_id node;
  std::uint64_t run = 0;  ///< random, so that it does not depend on the data directory
  friend auto operator<=>(const instance_owner&, const instance_owner&) = default;
};

struct instance_name {
  service_key service;
  std::string address;  ///< see host::address()
  friend auto operator<=>(const instance_name&, const instance_name&) = default;
};

/// One instance as its owner reports it. Only the owner changes it, so there are no conflicts.
struct copied_instance {
  instance_name name;
  host_ptr instance;           ///< null: removed
  std::uint64_t revision = 0;  ///< the owner increments it with each change
  std::uint64_t registered_us = 0;
  bool beats = false;
};

/// A node's position in an owner's changes: it has all of them up to `revision`.
struct copy_position {
  instance_owner of;
  std::uint64_t revision = 0;
  /// A full sync is in progress; instances that it does not include are removed at its end.
  bool in_full = false;
  friend bool operator==(const copy_position&, const copy_position&) = default;
};

/// A client contacted the sender about an instance that the receiver owns.
struct visit {
  instance_name name;
  bool deregisters = false;  ///< otherwise it sent a heartbeat
  /// A deregistration spares a registration with a later timestamp.
  std::uint64_t until_us = UINT64_MAX;
  friend auto operator<=>(const visit&, const visit&) = default;
};

struct sync_request {
  instance_owner from;
  std::uint64_t time_ms = 0;  ///< cluster_time
  /// Positions for the receiver, and for owners that the sender cannot reach itself.
  std::vector<copy_position> has;
  std::vector<visit> visits;
  /// Selects the form that has `is_immediate` and visit::until_us. A node of 0.6.0 sends the other
  /// just after its start.
  bool is_ordered = false;
  bool is_immediate = false;  ///< the response must not wait for a change
};

struct owner_status {
  instance_owner who;
  std::uint64_t before_ms = 0;  ///< time since the owner last responded
  bool leaving = false;         ///< shutting down; its clients are moving to other nodes
  /// The sender cannot reach the owner and has its changes up to this revision. 0: reachable.
  std::uint64_t remembered = 0;
};

/// An owner's changes in revision order: one batch, or all of them.
struct owner_update {
  owner_status of;
  bool from_start = false;  ///< starts a full sync
  std::uint64_t after = 0;  ///< otherwise the changes follow this revision
  std::vector<copied_instance> changes;
  std::uint64_t revision = 0;  ///< the requester's position afterwards
  bool complete = false;       ///< this is the last batch
  std::uint64_t count = 0;     ///< if complete: the owner's instance count
};

struct sync_response {
  owner_status from;
  std::uint64_t time_ms = 0;
  bool ready = false;  ///< the sender accepts clients
  /// Owners that the sender reaches or remembers. Other nodes may fetch their instances from it.
  std::vector<owner_status> known_owners;
  std::vector<owner_update> updates;
  std::uint64_t awake_ms = 0;  ///< for this long, at least one node has always been running
};

/// What a node saves in case all nodes stop at once: the updates that it would send a starting node
/// for every owner, including itself.
struct saved_copies {
  std::uint64_t wall_ms = 0;  ///< when it was saved, by the node's clock
  std::uint64_t time_ms = 0;  ///< the same by cluster_time
  std::vector<owner_update> updates;
};

}  // namespace troupe::naming
