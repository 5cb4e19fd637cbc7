// session_sender: sends the commands of a group's CAF handle in order, through a session that it
// borrows, opens and replaces as needed. Independent of queries. Used only on the handle's thread.
//
// A command is sent again in a new session only if the group has rejected it for the old session's
// expiry. The session reports that only if no attempt was lost, so no command is applied twice.
// Limit: the commands that call_queue has started, for which it asks has_room().
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>

#include "groups/requests/timed_backend.hpp"
#include "node/session_pool.hpp"
#include "troupe/caf.hpp"

namespace troupe {

class session_sender {
 public:
  using clock = std::chrono::steady_clock;
  /// Gets each command's result, possibly within add(). It must not call add().
  using responder = std::function<void(caf::response_promise&, result)>;

  /// With `given`, it uses only that session, and reports its expiry.
  session_sender(group to, std::optional<session> given, pending_calls& pending, responder respond);

  [[nodiscard]] clock::time_point time_now() const { return clock_.time_now(); }
  /// Whether to add another command while so many have no result.
  [[nodiscard]] bool has_room(std::size_t commands) const;
  /// `arrived` is the time_now() when the handle received the command.
  void add(group_command sent, clock::time_point arrived, caf::response_promise promise);

 private:
  struct pending_command {
    group_command sent;
    clock::time_point arrived;
    clock::time_point added;
    clock::time_point deadline;
    std::size_t position = 0;  ///< in the window when it was added, from 1
    caf::response_promise promise;
    bool goes_alone = false;  ///< without a session, and so with no other command in flight
    bool is_finished = false;
  };

  pending_command& at(std::uint64_t number) { return window_[number - first_]; }
  void advance();
  /// Returns false if the command must wait for a completion.
  bool try_next(pending_command& next);
  void on_opened(session::opened made);
  void on_result(std::uint64_t number, result r);
  void adjust_room(const pending_command& ended, const result& r, clock::time_point now);
  void replace_session();
  void finish(pending_command& ended, result r);

  group to_;
  const groups::backend_clock& clock_ = groups::clock_of(*to_.backend());
  std::shared_ptr<session_pool> pool_;  ///< null with a given session
  std::optional<session> session_;
  pending_calls& pending_;
  responder respond_;

  std::deque<pending_command> window_;  ///< from the oldest unfinished command
  std::uint64_t first_ = 1;             ///< the number of that command
  std::uint64_t next_ = 1;              ///< the first that is not sent
  std::size_t in_flight_ = 0;           ///< commands, or the opening of a session
  bool is_exclusive_ = false;           ///< what is in flight must complete before more is sent
  bool has_expired_ = false;            ///< `session_` has
  std::size_t bytes_ = 0;               ///< of the unfinished commands
  std::size_t proven_room_ = 0;         ///< commands that the group is known to complete quickly
  std::uint64_t last_applied_ = 0;
  std::uint64_t last_unknown_ = 0;  ///< in `session_`
  clock::time_point last_contact_;  ///< when the group last knew the session
  clock::time_point stale_before_;  ///< commands that arrived earlier may be for a removed group
};

}  // namespace troupe
