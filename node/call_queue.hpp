// call_queue: the mailbox order of a CAF handle (troupe/caf.hpp): when each request may start, so
// that it takes effect after the earlier ones. Independent of what is requested, and of how several
// commands in flight keep their order. Used only on the handle's thread.
//
// A query starts when the earlier commands have completed, and a command when the earlier queries
// have. Limit: 65,536 waiting requests of 256 MiB in total; further ones fail with overloaded.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <utility>

#include "actors/caf.hpp"
#include "troupe/error.hpp"

namespace troupe {

/// Internal. Only the handle's behavior may own it, because its promises refer to the handle.
class call_queue {
 public:
  using clock = std::chrono::steady_clock;

  enum class kind : std::uint8_t {
    command,
    query,
    waiting_query,  ///< holds nothing back, since it may wait for the next command
  };

  struct call {
    kind is = kind::command;
    /// It restarts whenever the group completes a command. So a long burst does not time out, but
    /// all that waits for an unavailable group does.
    std::chrono::milliseconds timeout{};
    std::size_t bytes = 0;
    caf::response_promise promise;
    /// Gets the time that is left, and must lead to one finish().
    std::function<void(std::chrono::milliseconds, caf::response_promise)> start;
  };

  /// Whether a command may start while so many are in flight. It must be true for 0.
  using room_check = std::function<bool(std::size_t commands)>;

  call_queue(const caf::actor_clock& time, room_check has_room)
      : time_(time), has_room_(std::move(has_room)) {}

  void add(call next);
  /// Notes the result of a started call. It starts nothing, so `start` may call it.
  void finish(kind was, error_code code);
  /// Starts the calls whose turn has come. Call it after a completion.
  void advance();

 private:
  struct waiting_call {
    call asked;
    clock::time_point arrived;
  };

  [[nodiscard]] bool may_start(kind next) const;

  const caf::actor_clock& time_;
  room_check has_room_;
  std::deque<waiting_call> waiting_;
  std::size_t waiting_bytes_ = 0;
  std::size_t commands_ = 0;  ///< in flight
  std::size_t queries_ = 0;   ///< in flight, without the waiting ones
  clock::time_point last_progress_;
};

}  // namespace troupe
