// held_listens: listen requests of Java clients that wait, because the client may be about to close
// the connection. Told the time; knows nothing of configurations and sockets.
//
// When the Java client closes a connection it marks its configurations as not listened to; when it
// has handled the answer to a listen request it marks them as listened to, whichever connection
// the answer came over. So an answer right before the close leaves it without notifications until
// its next full comparison, 3 to 5 minutes later. A request without an answer is sent again.
//
// It closes a working connection when it was sent away, and a new one at once if the previous one
// broke during a health check: the check and the stream each make it reconnect.
//
// From any thread. Bound: one for a client, bytes_max in all; beyond that requests do not wait.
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
  /// Well above the time for a reconnect, well below the 3 s that the client waits.
  static constexpr std::uint64_t hold_ms = 500;
  static constexpr std::size_t bytes_max = 32U << 20U;

  struct request {
    session_ptr who;
    message asked;
    answer done;
    std::uint64_t due_ms = 0;

    /// Its session has ended. Not with 301, on which the client would reconnect once more.
    void refuse() const;
  };

  /// Whether the request has to wait; then `asked` and `done` are moved from.
  bool hold(const session_ptr& who, message& asked, answer& done, std::uint64_t time_ms);
  /// Those that have waited long enough, once. `time_ms` from any beginning.
  std::vector<request> due(std::uint64_t time_ms);
  /// After session::end(): refuses what waits, which would keep its connection alive.
  void forget(const session_ptr& who);

 private:
  std::mutex mutex_;
  std::unordered_map<const session*, request> waiting_;
  std::size_t bytes_ = 0;
};

}  // namespace troupe::grpc
