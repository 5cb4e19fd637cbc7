// io_scheduler: actors run on the threads that serve the sockets. A message that a frame brought is
// then handled by the thread that read it, and the answer is written by the same: what would be a
// wake-up of another thread, 17 microseconds on another core, is a call. Knows nothing of what the
// actors do.
//
// One queue, first come first served, as CAF's policy 'sharing' has it. A thread that serves actors
// looks at its sockets after every few of them, so neither starves the other. Who handles a single
// message for longer than anybody may stands in the log (actors/held_thread.hpp).
#pragma once

#include <boost/asio/io_context.hpp>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace caf {
class actor_system_config;
class scheduled_actor;
}  // namespace caf

namespace troupe::actors {

/// `wanted`; for 0 half of the cores that this process may use: the other half has work with the
/// kernel, the log writer and the stores' own threads.
std::size_t threads_or_default(std::size_t wanted);

/// Makes a system of this configuration run its scheduled actors on `io`, whose run() `threads`
/// threads call. The context must run until the last actor has ended; it must outlive the system.
void run_on(caf::actor_system_config& config, boost::asio::io_context& io, std::size_t threads);

/// Runs the handlers of `io` on this thread until it is stopped or has nothing left to wait for.
/// One that throws ends alone: it is logged, and the others go on.
void run_handlers(boost::asio::io_context& io);

/// Runs the handlers that were still ready when `io` was stopped, and those that they post, for at
/// most a second. No other thread may run `io`. A connection and its owner keep each other alive
/// until a posted handler closes it, so dropping these handlers would leak its socket.
void finish_handlers(boost::asio::io_context& io);

enum class actor_kind : std::uint8_t {
  internal,        ///< runs on the threads that serve sockets
  processor_host,  ///< runs on the threads for processors (actors/applying/processor_threads.hpp)
  user_processor,  ///< likewise, and so do the actors that it spawns, which end with it
};

/// Sets the kind of the actors that this thread spawns meanwhile.
class spawns_as {
 public:
  explicit spawns_as(actor_kind kind);
  spawns_as(const spawns_as&) = delete;
  spawns_as& operator=(const spawns_as&) = delete;
  ~spawns_as();

 private:
  std::optional<actor_kind> before_;
};

/// For a `user_processor` to call in its own turn, as it learns its processor's options only then.
/// From its next turn on it runs on a thread that no other actor waits for, or on the I/O threads.
/// The actors that it spawns stay on the threads for processors.
void move_to_blocking_threads(caf::scheduled_actor& self);
void move_to_io_threads(caf::scheduled_actor& self);

/// Lives within a handler of an io_context. Actors that are woken meanwhile, and would have run
/// from a handler of their own, run at its end: a pass through the io_context and its sockets less.
class serves_woken {
 public:
  serves_woken();
  serves_woken(const serves_woken&) = delete;
  serves_woken& operator=(const serves_woken&) = delete;
  ~serves_woken();
};

}  // namespace troupe::actors
