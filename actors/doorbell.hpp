// doorbell: passes work to an io_context from a thread that does not run it. Independent of the
// work.
//
// Asio's post() wakes the context's thread while it holds the context's mutex. On busy cores the
// woken thread preempts the caller, and then waits for that mutex until the caller runs again. A
// doorbell is rung with no lock held. It needs more system calls, so it is for long-running
// threads, such as those that read a backup: on the write path it costs about 4%.
//
// Thread-safe; no ordering is guaranteed. Bound: none of its own, as with post().
#pragma once

#include <boost/asio/io_context.hpp>
#include <functional>

namespace troupe::actors {

/// Call once, before other threads use `io`. Afterwards `io` never runs out of work and must be
/// stopped explicitly.
void install_doorbell(boost::asio::io_context& io);

/// Falls back to post() if `io` has no doorbell.
void post_from_outside(boost::asio::io_context& io, std::function<void()> work);

}  // namespace troupe::actors
