// discovery: finds the HTTP endpoints of all nodes from those that the user gave. Needs no quorum.
// Independent of commands.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "apps/ctl/cluster_client.hpp"

namespace troupe::apps {

struct discovered_node {
  std::uint64_t id = 0;
  std::string peer_address;
  /// Where it responded. Empty does not prove that it is down: behind a port forward, the addresses
  /// that nodes advertise are unreachable.
  std::string endpoint{};
  std::string problem{};  ///< why `endpoint` is empty
};

/// Every member that an endpoint of `client` knows, by id; none if no endpoint responds. If the
/// endpoints do not cover all members, `client` gets the advertised addresses that respond. Such an
/// address replaces the endpoint that was given for the same node, which may be a load balancer.
///
/// An advertised address uses TLS if the endpoint that named it does. If `client` has a token, the
/// address is used only while that endpoint's node is in contact with it, and a token that went to
/// loopback without TLS stays on loopback.
std::vector<discovered_node> discover_nodes(cluster_client& client);

}  // namespace troupe::apps
