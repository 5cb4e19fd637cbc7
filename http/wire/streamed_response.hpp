// streamed_response: a response that is written in parts. Independent of the content.
#pragma once

#include <functional>

#include "http/wire/exchange.hpp"

namespace troupe::http {

/// An exchange that has a connection to stream on.
class streamed_response {
 public:
  streamed_response() = default;
  streamed_response(const streamed_response&) = delete;
  streamed_response& operator=(const streamed_response&) = delete;
  virtual ~streamed_response() = default;

  /// Writes the body of `part`; the first part also gives the status and the headers. From any
  /// thread, one part at a time. Then calls `next` on the connection's strand, unless the
  /// connection is lost or the server is stopping. After the first part, exchange::respond() sends
  /// nothing and ends the stream, as does dropping the exchange. The part counts in the client
  /// memory budget even beyond its limit, so call paced_response::reserve() first.
  virtual void write_part(response part, std::function<void()> next) = 0;
  /// Like write_part(), for a response that ends by itself, so that its connection can be used
  /// again. On the connection's strand, and the body is not empty. `next` is also called while the
  /// server is stopping. exchange::respond() with status 200 writes the last part, and with any
  /// other status it breaks the connection.
  virtual void write_chunk(response part, std::function<void()> next) = 0;
};

}  // namespace troupe::http
