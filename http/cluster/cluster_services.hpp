// cluster_services: what the routes about the cluster's nodes stand on beside the groups. Knows
// nothing of who makes the parts; apps/ and the tests do.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/tls/settings.hpp"
#include "http/cluster/server_directory.hpp"
#include "node/node_poll.hpp"

namespace troupe::http {

/// Finds out which other nodes respond, and calls its argument once, on any thread.
using node_poller = std::function<void(std::function<void(std::vector<groups::polled_node>)>)>;

struct cluster_services {
  std::shared_ptr<server_directory> servers;  ///< never null
  std::string http_address;                   ///< host:port at which others reach this node
  std::function<std::uint64_t()> now_ms;
  /// The clients that keep a connection; empty: not counted.
  std::function<std::size_t()> count_clients;
  actors::tls_ptr tls{};     ///< of this node; null: no TLS
  node_poller poll_nodes{};  ///< empty: all nodes count as responding
  /// Only such a node gets the identity secret: any process may have the port of one that is down.
  std::function<bool(raft::node_id)> is_connected = [](raft::node_id) { return true; };
};

}  // namespace troupe::http
