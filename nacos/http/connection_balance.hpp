// connection_balance: plans which nodes redirect clients to which others, to even out their
// connection counts. Independent of connections and of how nodes are notified.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

namespace troupe::http {

struct connection_load {
  std::string address;  ///< the node's HTTP address
  std::size_t connections = 0;
};

struct connection_move {
  std::string from;
  std::size_t left = 0;  ///< the number of clients that stay
  std::string to;
};

/// Nodes that exceed the average by more than `tolerance` (0.1 is 10%) redirect the excess to nodes
/// that are as far below it. Nodes are paired, the fullest with the emptiest.
std::vector<connection_move> balance(std::vector<connection_load> nodes, double tolerance);

}  // namespace troupe::http
