// link_relay: forwards the connections to each node's peer port on a thread of its own, and cuts
// those between chosen nodes. Reads only the first frame of a connection, which names the sender.
//
// A cut link is unresponsive rather than closed, as in a real partition. Each direction of a
// connection buffers one read, so a slow receiver slows its sender.
#pragma once

#include <atomic>
#include <cstdint>
#include <list>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "durable/testing/loopback.hpp"

namespace troupe::durable {

class link_relay {
 public:
  /// `ports` are those on which the nodes listen, starting with node 1.
  explicit link_relay(const std::vector<std::uint16_t>& ports = {});
  ~link_relay();
  link_relay(const link_relay&) = delete;
  link_relay& operator=(const link_relay&) = delete;

  /// Forwards `port`, or a free one if that is 0, to the node's own. Throws std::system_error.
  void open(int node, std::uint16_t port, std::uint16_t node_port);
  /// Frees the port, so that new connections are refused as by a node that is down.
  void close(int node);
  /// Where others reach the node.
  [[nodiscard]] std::string address(int node) const { return routes_.at(node).listener.address(); }
  /// Nothing passes a cut link once this has returned.
  void set_link(int node, int peer, bool is_cut);

 private:
  struct route {
    loopback_socket listener;
    std::uint16_t node_port = 0;
  };
  struct connection_end {
    loopback_socket socket;
    std::string unsent{};  ///< received here, for the other end
  };
  struct connection {
    int to = 0;
    int from = -1;  ///< 0 for a client; -1 until the first frame is complete
    connection_end dialer;
    connection_end node{};
  };

  void run();
  void wait_for_input();
  void accept_all();
  /// False if the connection has ended.
  bool forward(connection& c);
  [[nodiscard]] bool is_cut(const connection& c) const;

  std::map<int, route> routes_;
  std::list<connection> connections_;
  std::mutex mutex_;  ///< for routes_ and cut_, and held while forwarding
  std::set<std::pair<int, int>> cut_;
  std::atomic<bool> is_stopping_ = false;
  std::thread thread_;
};

}  // namespace troupe::durable
