// cluster_layout: the nodes, ports and server of a local cluster, and which of them its directory
// remembers. Independent of processes.
//
// The files `local-nodes` and `local-program` each hold the value of that option and a newline.
#pragma once

#include <optional>
#include <string>

#include "apps/ctl/local/control.hpp"

namespace troupe::apps::local {

constexpr int default_node_count = 3;
constexpr int node_count_max = 7;

/// The origin of a cluster's program.
enum class program_source { option, variable, bundled };

struct cluster_layout {
  std::string directory = "troupe-data";
  int http_port = default_http_port;  ///< of node 1; the other nodes follow
  int peer_port = 7101;
  bool starts_joined_nodes = false;
  int node_count = default_node_count;  ///< the initial members
  std::string program{};
  program_source source = program_source::bundled;
};

/// --nodes and --program, where they were given.
struct remembered_options {
  std::optional<int> nodes;
  std::optional<std::string> program;
};

/// Sets the node count and the program. Fails if `given` or TROUPED contradicts the directory.
outcome complete_layout(cluster_layout& layout, const remembered_options& given);

/// Call it before the nodes start, because their data is valid only for this count.
outcome remember_node_count(const cluster_layout& layout);
/// Call it once the nodes are ready, so that a mistaken program is not remembered.
outcome remember_program(const cluster_layout& layout);

}  // namespace troupe::apps::local
