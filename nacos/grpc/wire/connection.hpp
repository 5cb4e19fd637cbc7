// connection: one client's socket, calls and timeouts. Dispatches received messages and sends
// responses and pushes. Independent of ports and message contents.
//
// Runs on a strand and has no thread of its own. Limits: server_options. Beyond them a push is
// rejected and a large response becomes an ErrorResponse. A client that neither reads nor sends is
// disconnected.
#pragma once

#include <memory>

#include "actors/links/client_slots.hpp"
#include "actors/tls/byte_stream.hpp"
#include "nacos/grpc/client_link.hpp"
#include "nacos/grpc/wire/connection_table.hpp"
#include "nacos/grpc/wire/log_throttle.hpp"
#include "nacos/grpc/wire/server_options.hpp"

namespace troupe::grpc {

/// State shared by all connections of a server.
struct connection_parts {
  connection_parts(server_options o, std::shared_ptr<link_events> e);

  const server_options options;
  const std::shared_ptr<link_events> events;
  const std::shared_ptr<actors::client_slots> slots;
  connection_table open;
  log_throttle warnings;  ///< about large responses
};

/// Serves the client until its connection closes.
void serve_client(actors::tcp_socket socket, const std::shared_ptr<connection_parts>& parts);

}  // namespace troupe::grpc
