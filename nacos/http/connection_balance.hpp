// connection_balance: which nodes send clients to which others, so that each has about as many.
// Knows nothing of connections and of how nodes are told.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

namespace troupe::http {

struct connection_load {
  std::string address;  ///< of the node's HTTP
  std::size_t connections = 0;
};

struct connection_move {
  std::string from;
  std::size_t left = 0;  ///< so many stay
  std::string to;
};

/// Nodes with more than the average and `tolerance` of it (0.1: a tenth) send what is beyond to
/// those with so much less than the average: the fullest to the emptiest, one to one.
std::vector<connection_move> balance(std::vector<connection_load> nodes, double tolerance);

}  // namespace troupe::http
