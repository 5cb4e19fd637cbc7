// connection: one client: its socket, its calls and its limits of time. Hands out what arrives and
// takes back what is answered and pushed. Knows nothing of ports, nor of what messages say.
//
// Has a strand and no thread of its own. Bounds: server_options; a push beyond them is refused, a
// large answer becomes an ErrorResponse, and whoever neither reads nor speaks is dropped.
#pragma once

#include <memory>
#include <utility>

#include "actors/tls/byte_stream.hpp"
#include "nacos/grpc/client_link.hpp"
#include "nacos/grpc/wire/connection_table.hpp"
#include "nacos/grpc/wire/seldom.hpp"
#include "nacos/grpc/wire/server_options.hpp"

namespace troupe::grpc {

/// What the connections of a server share.
struct connection_parts {
  connection_parts(server_options o, std::shared_ptr<link_events> e)
      : options(std::move(o)), events(std::move(e)) {}

  const server_options options;
  const std::shared_ptr<link_events> events;
  connection_table open;
  seldom warnings;  ///< about large answers
};

/// Takes the client over until its connection is closed.
void serve_client(actors::tcp_socket socket, const std::shared_ptr<connection_parts>& parts);

}  // namespace troupe::grpc
