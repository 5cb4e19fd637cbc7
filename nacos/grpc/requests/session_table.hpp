// session_table: the clients that are connected, and who of them is alive: one that has not been
// heard for a while is asked, and given up when it does not answer. Told the time; knows nothing of
// what clients want.
//
// From any thread. Bound: sessions_max; beyond it nobody is let in.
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
  /// Milliseconds that only rise, from any beginning.
  using clock = std::function<std::uint64_t()>;

  struct options {
    std::size_t sessions_max = 20'000;
    std::uint64_t asked_after_ms = 20'000;  ///< of silence
    std::uint64_t answer_wait_ms = 5'000;
    /// What the node slept through does not count: it heard nobody. Time advances by at most so
    /// much between two calls of silent().
    std::uint64_t gap_ms_max = 2'000;
  };

  session_table(clock now, options limits)
      : clock_(std::move(now)), options_(limits), clock_ms_(clock_()) {}
  explicit session_table(clock now) : session_table(std::move(now), options()) {}

  /// Null when there are too many. The session that the link has already stays.
  session_ptr begin(const client_link_ptr& link, session::client said);
  /// Null when it has none; else it has been heard.
  session_ptr heard(const client_link_ptr& link);
  /// Takes the link's session out; null when it had none.
  session_ptr end(const client_link_ptr& link);

  /// Asks who has not been heard for a while, and returns those who did not answer. To be called
  /// every second or so.
  std::vector<session_ptr> silent();
  /// Asks the session of this name now, however recently it was heard.
  void doubt(const std::string& name);

  [[nodiscard]] std::size_t size() const;
  [[nodiscard]] std::vector<session_ptr> all() const;
  /// By the id of its link; null when there is none. It was not heard by that.
  [[nodiscard]] session_ptr find(std::string_view link) const;

 private:
  struct entry {
    session_ptr of;
    std::uint64_t heard_ms = 0;
    std::optional<std::uint64_t> asked_ms;  ///< unanswered
  };

  void advance();

  const clock clock_;
  const options options_;
  mutable std::mutex mutex_;
  std::unordered_map<std::string, entry> by_link_;
  std::uint64_t clock_ms_;
  std::uint64_t time_ms_ = 0;
  std::uint64_t begun_ = 0;
};

}  // namespace troupe::grpc
