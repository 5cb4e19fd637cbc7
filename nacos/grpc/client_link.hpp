// client_link: the interface between a client's TCP connection and the request handlers.
// Independent of sockets, HTTP/2 and the meaning of messages.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "nacos/grpc/message.hpp"

namespace troupe::grpc {

class session;

/// The unary calls and the stream of one client. All methods are thread-safe and do not block.
class client_link {
 public:
  client_link() = default;
  client_link(const client_link&) = delete;
  client_link& operator=(const client_link&) = delete;
  virtual ~client_link() = default;

  /// Unique across connections, nodes and restarts.
  [[nodiscard]] virtual const std::string& id() const = 0;
  [[nodiscard]] virtual const std::string& remote_ip() const = 0;
  [[nodiscard]] virtual std::uint16_t remote_port() const = 0;

  /// Writes a message to the client's stream, in call order. Returns false if there is no stream
  /// (not yet opened, or ended) or the client has too much unread data.
  virtual bool push(const message& m) = 0;
  /// Closes the stream with status UNAVAILABLE, then the TCP connection.
  virtual void end() = 0;
  /// Before each request of a tenant. False: that tenant may not have another connection.
  [[nodiscard]] virtual bool take_slot(std::string_view /*account*/,
                                       std::string_view /*namespace_id*/) {
    return true;
  }

 private:
  friend class session_table;
  /// Lets a request find its session without locking the table.
  std::atomic<std::weak_ptr<session>> session_of_link_;
};

using client_link_ptr = std::shared_ptr<client_link>;

/// Call once, from any thread. If it is dropped uncalled, the client gets an ErrorResponse.
using answer = std::function<void(message)>;

/// Receives connection events. Calls for one link are sequential and run on an I/O thread, so slow
/// work must move to another thread.
class link_events {
 public:
  link_events() = default;
  link_events(const link_events&) = delete;
  link_events& operator=(const link_events&) = delete;
  virtual ~link_events() = default;

  /// A message on the stream. A stream's first message is delivered before unary requests that
  /// arrived with it or later.
  virtual void streamed(const client_link_ptr& from, message m) = 0;
  /// A unary call.
  virtual void requested(const client_link_ptr& from, message m, answer done) = 0;
  /// The stream ended, with the connection or before it. No stream events follow for this link, but
  /// unary calls still may.
  virtual void stream_ended(const client_link_ptr& from) = 0;
};

}  // namespace troupe::grpc
