// session_table: the connected clients and their liveness. An idle client is probed, and reported
// as dead if it does not respond. The caller supplies the clock. Independent of request types.
//
// Thread-safe. Limit: sessions_max; further clients are rejected.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "nacos/grpc/requests/session.hpp"

namespace troupe::grpc {

class session_table {
 public:
  /// Monotonic milliseconds with any origin.
  using clock = std::function<std::uint64_t()>;

  struct options {
    std::size_t sessions_max = 20'000;
    std::uint64_t asked_after_ms = 20'000;  ///< idle time before a probe
    std::uint64_t answer_wait_ms = 5'000;
    /// Time advances by at most this much between two calls of unresponsive(), so that a pause of
    /// the node does not count against its clients.
    std::uint64_t gap_ms_max = 2'000;
  };

  session_table(clock now, options limits)
      : clock_(std::move(now)), options_(limits), clock_ms_(clock_()) {}
  explicit session_table(clock now) : session_table(std::move(now), options()) {}

  /// Returns null if the table is full, and the existing session if the link has one.
  session_ptr begin(const client_link_ptr& link, session::client info);
  /// Records activity on the link without locking the table. Returns null if it has no session.
  session_ptr touch(const client_link_ptr& link);
  /// Removes and returns the link's session; null if it had none.
  session_ptr end(const client_link_ptr& link);

  /// Probes idle clients and returns those that did not respond. Call about once a second.
  std::vector<session_ptr> unresponsive();
  /// Probes the named session now, even if it was recently active.
  void doubt(const std::string& name);

  [[nodiscard]] std::size_t size() const;
  [[nodiscard]] std::vector<session_ptr> all() const;
  /// Looks up by link ID without recording activity. Returns null if there is no session.
  [[nodiscard]] session_ptr find(std::string_view link) const;

 private:
  struct entry {
    session_ptr of;
    std::uint64_t active_ms = 0;
    std::optional<std::uint64_t> asked_ms;  ///< of the pending probe
  };

  void advance();
  static void collect_activity(entry& e, std::uint64_t at_ms);

  const clock clock_;
  const options options_;
  mutable std::mutex mutex_;
  std::unordered_map<std::string, entry> by_link_;
  std::uint64_t clock_ms_;
  std::uint64_t time_ms_ = 0;
  std::uint64_t begun_ = 0;
};

}  // namespace troupe::grpc
