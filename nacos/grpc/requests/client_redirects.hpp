// client_redirects: schedules when each client is asked to connect to another node, and when it is
// disconnected if it stays. The caller supplies the time. Independent of messages and sockets.
//
// Redirects are spread over time, so that clients do not all reconnect at once. A client that
// understands the redirect leaves before its deadline; others reconnect when their stream ends.
//
// Thread-safe. Limit: the number of connected clients.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "nacos/grpc/requests/session.hpp"

namespace troupe::grpc {

class client_redirects {
 public:
  struct options {
    std::uint64_t spread_ms = 2'000;  ///< until the last client is redirected
    std::uint64_t stay_ms = 2'000;    ///< from the redirect to the disconnect
  };
  struct client {
    std::weak_ptr<session> who;
    std::string to;  ///< an HTTP host:port from the client's server list; empty: any node
  };
  struct steps {
    std::vector<client> redirected;
    std::vector<client> ended;
  };

  explicit client_redirects(options limits) : options_(limits) {}
  client_redirects() : client_redirects(options()) {}

  /// `time_ms` is monotonic, with any origin.
  void add(const std::vector<session_ptr>& who, const std::string& to, std::uint64_t time_ms);
  /// Removes and returns the steps that are due.
  steps due(std::uint64_t time_ms);

 private:
  const options options_;
  std::mutex mutex_;
  std::multimap<std::uint64_t, client> to_redirect_;
  std::multimap<std::uint64_t, client> to_end_;
};

}  // namespace troupe::grpc
