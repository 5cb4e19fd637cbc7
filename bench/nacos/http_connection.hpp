// http_connection: an HTTP/1.1 connection with one request in flight. Independent of the loads.
#pragma once

#include "bench/nacos/event_loop.hpp"

namespace troupe::bench::nacos {

/// Reconnects after a response that closes the connection, as Nacos sends after 100 requests.
class http_connection final : public connection {
 public:
  using connection::connection;

  /// `request` is the complete text of a request.
  void call(std::string_view request, on_response done) override;

 private:
  std::size_t consume(std::string_view input) override;

  double began_s_ = 0;
  on_response done_;
  std::string joined_chunks_;
};

}  // namespace troupe::bench::nacos
