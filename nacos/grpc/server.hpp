// server: the port for clients of Nacos that speak gRPC: who connects, and how many. What clients
// say goes to a link_events. Knows nothing of what it means.
//
// Runs on the io_context that it is given, with as many threads as call run() there. Bounds:
// connections_max connections, each within the limits of wire/connection.hpp; beyond it a
// connection is closed at once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "codec/error.hpp"
#include "nacos/grpc/client_link.hpp"
#include "nacos/grpc/wire/server_options.hpp"
#include "raft/expected.hpp"

namespace boost::asio {
class io_context;
}

namespace troupe::grpc {

class server {
 public:
  /// `io` must outlive the server and every answer that is still owed.
  server(boost::asio::io_context& io, server_options options, std::shared_ptr<link_events> events);
  ~server();  ///< stops
  server(const server&) = delete;
  server& operator=(const server&) = delete;

  /// Binds and listens. The error names the setting, its value and what to do. Called once.
  raft::expected<void, error> start();
  /// Nobody new is let in; who is connected stays. From any thread.
  void close_port();
  /// Closes the port and ends every connection, as client_link::end does. From any thread.
  void stop();

  [[nodiscard]] std::uint16_t port() const;  ///< that start() bound; 0 before
  [[nodiscard]] std::size_t connections() const;

 private:
  class core;
  std::shared_ptr<core> core_;
};

}  // namespace troupe::grpc
