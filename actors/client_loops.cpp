#include "actors/client_loops.hpp"

#include <boost/asio/executor_work_guard.hpp>
#include <deque>
#include <mutex>
#include <thread>

#include "actors/doorbell.hpp"
#include "actors/io_scheduler.hpp"
#include "actors/own_thread.hpp"
#include "persistence/thread_name.hpp"

namespace troupe::actors {
namespace {

thread_local boost::asio::io_context* loop_of_this_thread = nullptr;

class client_loop final : public boost::asio::io_context {
 public:
  explicit client_loop(io_context& of_node) : io_context(1) {
    install_doorbell(*this);
    thread_ = std::thread([this, &of_node] {
      persistence::name_this_thread("clients");
      loop_of_this_thread = this;
      this_thread_role().owner = &of_node;
      const auto keeps_running = boost::asio::make_work_guard(get_executor());
      run_handlers(*this);
    });
  }

  void join() {
    stop();
    if (thread_.joinable()) thread_.join();
  }

  /// Destroys the pending handlers. Sockets and strands stay valid.
  using io_context::shutdown;

 private:
  std::thread thread_;
};

/// Handlers of a loop and of the node's context may own each other's sockets. Asio shuts all
/// services down before it destroys any, so as a service the loops outlive both kinds of handler.
class client_loops final : public boost::asio::io_context::service {
 public:
  static inline boost::asio::io_context::id id;

  explicit client_loops(boost::asio::io_context& io) : service(io) {}

  void set_count(std::size_t count) { count_ = count; }

  boost::asio::io_context& at(std::size_t connection) {
    const std::lock_guard lock(guard_);
    if (is_stopped_) return get_io_context();
    const auto index = connection % count_;
    while (loops_.size() <= index) loops_.emplace_back(get_io_context());
    return loops_[index];
  }

  void stop() {
    {
      const std::lock_guard lock(guard_);
      is_stopped_ = true;
    }
    for (auto& loop : loops_) loop.join();
  }

 private:
  void shutdown() override {
    stop();
    for (auto& loop : loops_) loop.shutdown();
  }

  std::size_t count_ = 0;
  std::mutex guard_;               ///< guards the fields below
  std::deque<client_loop> loops_;  ///< constant once stopped
  bool is_stopped_ = false;
};

}  // namespace

void install_client_loops(boost::asio::io_context& io, std::size_t threads) {
  if (threads > 1) boost::asio::use_service<client_loops>(io).set_count(threads);
}

boost::asio::io_context& client_loop_for(boost::asio::io_context& io, std::size_t connection) {
  if (!boost::asio::has_service<client_loops>(io)) return io;
  return boost::asio::use_service<client_loops>(io).at(connection);
}

boost::asio::io_context& current_loop(boost::asio::io_context& io) {
  return loop_of_this_thread != nullptr ? *loop_of_this_thread : io;
}

void stop_client_loops(boost::asio::io_context& io) {
  if (!boost::asio::has_service<client_loops>(io)) return;
  boost::asio::use_service<client_loops>(io).stop();
}

}  // namespace troupe::actors
