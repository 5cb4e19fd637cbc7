// client_link: one client's TCP connection as those see it who answer its requests, and whom it is
// told to. Knows nothing of sockets, HTTP/2 and what messages mean.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "nacos/grpc/message.hpp"

namespace troupe::grpc {

/// Unary calls and the stream of one client. All calls from any thread, none waits.
class client_link {
 public:
  client_link() = default;
  client_link(const client_link&) = delete;
  client_link& operator=(const client_link&) = delete;
  virtual ~client_link() = default;

  /// Differs between connections, nodes and starts.
  [[nodiscard]] virtual const std::string& id() const = 0;
  [[nodiscard]] virtual const std::string& remote_ip() const = 0;
  [[nodiscard]] virtual std::uint16_t remote_port() const = 0;

  /// Writes a message to the client's stream, in the order of the calls; false when there is no
  /// stream (none yet, or ended) or too much waits to be read by the client.
  virtual bool push(const message& m) = 0;
  /// Ends the connection as a whole: the stream with status UNAVAILABLE, then TCP.
  virtual void end() = 0;
};

using client_link_ptr = std::shared_ptr<client_link>;

/// To be called once, from any thread; one that is dropped uncalled answers an ErrorResponse.
using answer = std::function<void(message)>;

/// Who is told what happens on the connections. Calls for one link come one after the other, on a
/// thread that serves sockets: what takes long goes elsewhere.
class link_events {
 public:
  link_events() = default;
  link_events(const link_events&) = delete;
  link_events& operator=(const link_events&) = delete;
  virtual ~link_events() = default;

  /// A message on the stream. The first one of a stream comes before unary requests that arrived
  /// with it or later.
  virtual void streamed(const client_link_ptr& from, message m) = 0;
  /// A unary call.
  virtual void requested(const client_link_ptr& from, message m, answer done) = 0;
  /// The stream ended, with the connection or before it: the last call that names this link as one
  /// with a stream. Unary calls may still come.
  virtual void stream_ended(const client_link_ptr& from) = 0;
};

}  // namespace troupe::grpc
