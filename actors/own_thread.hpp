// own_thread: records which node or client the calling thread belongs to, so that a public function
// does not wait for work that needs this thread. Independent of what the thread runs.
#pragma once

namespace boost::asio {
class io_context;
}

namespace troupe::actors {

struct thread_role {
  boost::asio::io_context* owner = nullptr;  ///< of the node or client; null: the program's thread
  bool is_io_thread = false;                 ///< it runs the handlers of `owner`
  bool runs_actors = false;  ///< an I/O thread is in an actor's turn, such as a completion
};

/// The role of the calling thread.
thread_role& this_thread_role();

inline bool is_thread_of(const boost::asio::io_context& io) {
  return this_thread_role().owner == &io;
}

/// For a destructor that would wait for its own thread, and can neither finish nor return an error.
[[noreturn]] void abort_destruction(const char* what);

}  // namespace troupe::actors
