// clients: the connections of a run, and the unmeasured calls before and after a load.
#pragma once

#include <deque>

#include "bench/nacos/grpc_connection.hpp"
#include "bench/nacos/settings.hpp"

namespace troupe::bench::nacos {

class clients {
 public:
  using request_of = std::function<std::string_view(std::size_t client)>;
  using check = std::function<bool(std::size_t client, std::string_view body)>;

  /// Connects `count` clients to the endpoints in turn, and waits until the servers accept them.
  clients(event_loop& loop, const settings& s, const std::vector<std::string>& endpoints,
          std::size_t count);

  std::size_t size() const { return connections_.size(); }
  grpc_connection& operator[](std::size_t client) { return connections_[client]; }

  /// Each client repeats its call until it succeeds and passes `is_right`. Throws
  /// std::runtime_error, which names the `purpose`, after the timeout.
  void call_until_right(const std::string& purpose, const request_of& request,
                        const check& is_right = {});

 private:
  event_loop& loop_;
  const double timeout_s_;
  std::deque<grpc_connection> connections_;
};

}  // namespace troupe::bench::nacos
