// held_thread: logs the name of an actor or handler that blocked an I/O thread for too long.
// Independent of what it was doing.
//
// Thread-safe. Measures wall time, so on a busy machine the thread may just have been preempted.
// Bound: one line per minute; anything over 100 ms is a warning, which log_flood limits.
#pragma once

#include <chrono>
#include <string_view>
#include <utility>

namespace troupe::actors {

constexpr std::chrono::milliseconds held_thread_max{10};

/// Logs the duration if it was too long.
void note_held_thread(std::string_view who, std::chrono::steady_clock::duration took);

/// Measures its own lifetime. `name` is called only if a line is logged.
template <class Name>
class held_thread {
 public:
  explicit held_thread(Name name) : name_(std::move(name)) {}
  held_thread(const held_thread&) = delete;
  held_thread& operator=(const held_thread&) = delete;
  ~held_thread() {  // NOLINT(bugprone-exception-escape): only bad_alloc is possible
    const auto took = std::chrono::steady_clock::now() - began_;
    if (took > held_thread_max) note_held_thread(name_(), took);
  }

 private:
  Name name_;
  std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
};

}  // namespace troupe::actors
