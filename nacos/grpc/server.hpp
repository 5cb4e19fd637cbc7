// server: the gRPC port for Nacos clients. Accepts and counts connections and passes their messages
// to a link_events. Independent of the meaning of messages.
//
// Runs on the given io_context and its client loops. Limits: connections_max connections, each
// within the limits of wire/connection.hpp; tenants share them by actors/links/client_slots.hpp.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "nacos/grpc/client_link.hpp"
#include "nacos/grpc/wire/server_options.hpp"
#include "raft/expected.hpp"
#include "troupe/error.hpp"

namespace boost::asio {
class io_context;
}

namespace troupe::grpc {

class server {
 public:
  /// `io` must outlive the server and every pending response.
  server(boost::asio::io_context& io, server_options options, std::shared_ptr<link_events> events);
  ~server();  ///< stops
  server(const server&) = delete;
  server& operator=(const server&) = delete;

  /// Binds and listens. An error names the setting, its value and the fix. Call once.
  raft::expected<void, error> start();
  /// Stops accepting connections; existing ones stay open. Thread-safe.
  void close_port();
  /// Closes the port and every connection, like client_link::end. Thread-safe.
  void stop();

  [[nodiscard]] std::uint16_t port() const;  ///< the bound port; 0 before start()
  [[nodiscard]] std::size_t connections() const;

 private:
  class core;
  std::shared_ptr<core> core_;
};

}  // namespace troupe::grpc
