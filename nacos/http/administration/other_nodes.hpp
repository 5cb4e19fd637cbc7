// other_nodes: sends one GET to the HTTP port of every other node, for routes that show the whole
// cluster. Independent of the target and of what the responses mean.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "http/wire/exchange.hpp"
#include "raft/types.hpp"

namespace boost::asio {
class io_context;
}

namespace troupe::http {

struct nacos_parts;

struct node_response {
  std::string address;
  std::optional<std::string> body;  ///< nothing unless it responded with 200 in time
  bool is_not_found = false;        ///< it responded with 404
};

/// Calls `done` once, on any thread, within about two seconds.
using other_nodes = std::function<void(const std::string& target,
                                       std::function<void(std::vector<node_response>)> done)>;

other_nodes nodes_other_than(raft::node_id self, boost::asio::io_context& io,
                             const nacos_parts& parts);

/// Names the nodes without a body in a header, so that the client knows that `r` is incomplete.
response with_missing_nodes(response r, const std::vector<node_response>& others);

}  // namespace troupe::http
