// descriptor_share: divides the process's file descriptor limit among a node's components. Idle
// clients must not take the descriptor that the log needs for its next segment, because a failed
// log write stops the node. Only reads the limit; raising it is up to the program.
#pragma once

#include <cstddef>
#include <cstdint>

namespace troupe::persistence {

/// The value is the share, in sixteenths of the limit minus the reserve. The last sixteenth is
/// unassigned: it covers links to other nodes, snapshots and DNS lookups.
enum class descriptor_use : std::uint8_t {
  http_connections = 6,
  peer_connections = 3,  ///< of other nodes and of native clients
  grpc_connections = 3,
  state_tables = 2,
  health_checks = 1,
};

/// Reserved for the log (one per 64 MiB segment), listening sockets and the process's other files:
/// 1/8 of the limit, and at least this.
constexpr std::size_t descriptors_kept = 64;

/// At least 1; follows changes of the limit.
std::size_t descriptor_share(descriptor_use use);

}  // namespace troupe::persistence
