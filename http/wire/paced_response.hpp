// paced_response: lets a handler find out whether its response fits the client memory budget, and
// wait until it does. Independent of the content.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>

#include "actors/links/memory_budget.hpp"
#include "http/wire/turn_queue.hpp"

namespace troupe::http {

/// An exchange that has a connection. Use it on the connection's strand.
class paced_response {
 public:
  paced_response() = default;
  paced_response(const paced_response&) = delete;
  paced_response& operator=(const paced_response&) = delete;
  virtual ~paced_response() = default;

  /// Claims memory for the body of the next response or part, until that is written.
  [[nodiscard]] virtual bool reserve(std::size_t bytes) = 0;
  /// For a handler that keeps claims of its own.
  [[nodiscard]] virtual actors::memory_source memory() const { return {}; }
  /// For turns(). From any thread.
  [[nodiscard]] virtual std::uint64_t tenant() const { return 0; }
  /// True once the server wants all responses to end.
  [[nodiscard]] virtual bool is_stopping() const { return false; }
  /// Like exchange::post(), after a pause.
  virtual void post_after(std::chrono::milliseconds pause, std::function<void()> work) = 0;
  /// The server's queue for responses that wait instead of failing. Only the holder of a turn may
  /// keep large data that is not reserved. From any thread.
  [[nodiscard]] virtual turn_queue& turns() = 0;
};

}  // namespace troupe::http
