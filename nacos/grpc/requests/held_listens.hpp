// held_listens: delays listen requests of Java clients that may be about to close the connection.
// The caller supplies the time. Independent of configurations and sockets.
//
// When the Java client closes a connection, it marks its configurations as not listened to. When it
// handles the response to a listen request, it marks them as listened to, whichever connection
// delivered the response. So a response just before the close leaves it without notifications until
// its next full comparison, 3 to 5 minutes later. A request without a response is resent.
//
// It closes a working connection after a redirect, and closes a new one immediately if the previous
// one broke during a health check: the check and the stream each make it reconnect.
//
// Thread-safe. Limit: one request per client and bytes_max in total; further ones are not delayed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <mutex>
#include <unordered_map>
#include <vector>

#include "nacos/grpc/requests/session.hpp"

namespace troupe::grpc {

class held_listens {
 public:
  /// Well above the time for a reconnect, well below the client's 3 s timeout.
  static constexpr std::uint64_t hold_ms = 500;
  static constexpr std::size_t bytes_max = 32U << 20U;

  struct request {
    session_ptr who;
    message asked;
    answer done;
    std::uint64_t due_ms = 0;

    /// For an ended session. Avoids code 301, which would make the client reconnect again.
    void refuse() const;
  };

  /// Returns true if the request is delayed; `asked` and `done` are then moved from.
  bool hold(const session_ptr& who, message& asked, answer& done, std::uint64_t time_ms);
  /// Removes and returns the requests that are due. `time_ms` is monotonic, with any origin.
  std::vector<request> due(std::uint64_t time_ms);
  /// Call after session::end(): rejects a delayed request, which would keep the connection alive.
  void forget(const session_ptr& who);

 private:
  std::mutex mutex_;
  std::unordered_map<const session*, request> waiting_;
  std::size_t bytes_ = 0;
};

}  // namespace troupe::grpc
