// session_pool: the idle sessions that the CAF handles of one node or client have with one group.
// Independent of CAF. Thread-safe.
//
// A group keeps a limited number of sessions, and only expiry ends one. So a handle borrows a
// session while it has commands in flight, and any number of idle or short-lived handles need none.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "troupe/session.hpp"

namespace troupe {

class session_pool : public std::enable_shared_from_this<session_pool> {
 public:
  /// The same pool for every group object with this name and backend.
  static std::shared_ptr<session_pool> of(const group& target);

  /// Use of() instead.
  explicit session_pool(group target) : target_(std::move(target)) {}
  session_pool(const session_pool&) = delete;
  session_pool& operator=(const session_pool&) = delete;
  ~session_pool();

  /// Like session::open(), for when take() has none.
  void open(std::chrono::milliseconds timeout, std::function<void(session::opened)> done);
  [[nodiscard]] std::optional<session> take();
  /// No command of `idle` may be pending.
  void give_back(session idle);
  /// Forgets the idle sessions, because what has ended one, such as a restore, has ended them all.
  void clear();

 private:
  using clock = std::chrono::steady_clock;

  group target_;
  std::mutex guard_;
  std::vector<std::pair<session, clock::time_point>> idle_;  ///< the most recently used is last
};

}  // namespace troupe
