// node_processes: the child processes of a local cluster, and the links between them. Independent
// of HTTP and of how commands arrive.
//
// Each node has its own process group, so signals also reach a server that a script has started. A
// relay has the node's peer port while the node runs, and the node listens on a private port.
#pragma once

#include <sys/types.h>

#include <csignal>
#include <map>
#include <string>
#include <vector>

#include "apps/ctl/local/cluster_layout.hpp"
#include "durable/testing/link_relay.hpp"

namespace troupe::apps::local {

class node_processes {
 public:
  /// Starts no node yet. Throws std::system_error.
  node_processes(cluster_layout layout, const std::vector<int>& ids);

  /// Carries out a command of control.hpp. "heal" also starts the nodes for the first time.
  outcome apply(const std::string& action, int id);
  /// Describes each node that has exited by itself since the last call.
  std::vector<std::string> reap();
  /// Sends this signal to all nodes, and returns whether any of their processes is left.
  bool stop_all(int signal);

  [[nodiscard]] cluster_status status() const;
  [[nodiscard]] pid_t pid_of(int id) const { return nodes_.at(id).pid; }

 private:
  struct child : node_status {
    pid_t pid = 0;        ///< also of its process group; 0 while it is down
    off_t log_start = 0;  ///< where the output of its latest start begins
    durable::loopback_socket private_port = durable::loopback_socket::reserve();
  };

  outcome start(child& node);
  void end(child& node, process_state how);
  void set_paused(child& node, bool is_paused);
  void update_links();
  outcome heal();
  [[nodiscard]] std::vector<std::string> command_of(const child& node) const;
  [[nodiscard]] std::string describe_exit(const child& node, const siginfo_t& exit) const;

  cluster_layout layout_;
  std::map<int, child> nodes_;
  durable::link_relay relay_;
};

/// Without this check, another cluster on the node's ports would pass for this one.
outcome check_ports_free(const cluster_layout& layout, int id);

}  // namespace troupe::apps::local
