// client_loops: event loops for client connections, one thread each. A connection stays on one
// loop, so its requests share no handler queue with those on other threads. Independent of the
// protocol and of actors.
//
// Thread-safe. The loops belong to a node's io_context and are destroyed with it. A loop starts
// when it is first needed. Bound: none of its own, as with post().
#pragma once

#include <boost/asio/io_context.hpp>
#include <cstddef>

namespace troupe::actors {

/// Call once, before other threads use `io`. With one thread there are no loops: `io` also serves
/// the clients, which saves two thread switches per write.
void install_client_loops(boost::asio::io_context& io, std::size_t threads);

/// The loop for a port's connection with this number, in rotation. Returns `io` if it has no
/// running loops.
boost::asio::io_context& client_loop_for(boost::asio::io_context& io, std::size_t connection);

/// The client loop that the calling thread runs, or else `io`.
boost::asio::io_context& current_loop(boost::asio::io_context& io);

/// Stops the loops and waits for their threads. Must not be called on one of them.
void stop_client_loops(boost::asio::io_context& io);

}  // namespace troupe::actors
