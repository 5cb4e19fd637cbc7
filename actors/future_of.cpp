#include "actors/future_of.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <vector>

#include "persistence/thread_name.hpp"

namespace troupe::actors {
namespace {

/// Posts a handler that forgets the watched futures, and fails them if it does not run in time. It
/// needs its own thread, because timers run on the I/O threads.
class future_watch final : public boost::asio::io_context::service {
 public:
  static inline boost::asio::io_context::id id;

  explicit future_watch(boost::asio::io_context& io)
      : service(io), thread_([this](const std::stop_token& stop) { run(stop); }) {}

  void add(std::function<void(const error&)> fail) {
    const std::lock_guard lock(guard_);
    watched_.push_back(std::move(fail));
    if (watched_.size() > 1) return;
    due_ = std::chrono::steady_clock::now() + blocked_max;
    boost::asio::post(get_io_context(), [this] {
      const std::lock_guard relock(guard_);
      watched_.clear();
    });
    added_.notify_one();
  }

 private:
  /// Well below the default election timeout, and well above a busy node's delay of a handler.
  static constexpr std::chrono::milliseconds blocked_max{250};

  void run(const std::stop_token& stop) {
    persistence::name_this_thread("future_watch");
    const error why{error_code::outcome_unknown,
                    "the future was created on an I/O thread, and the I/O threads are blocked. Do "
                    "not wait for a future there; pass a callback instead",
                    {}};
    std::unique_lock lock(guard_);
    while (added_.wait(lock, stop, [this] { return !watched_.empty(); })) {
      const auto due = due_;
      if (added_.wait_until(lock, stop, due, [&] { return due_ != due; })) continue;
      for (const auto& fail : std::exchange(watched_, {})) fail(why);
    }
  }

  void shutdown() override { thread_ = {}; }

  std::mutex guard_;  ///< guards due_ and watched_
  std::condition_variable_any added_;
  std::chrono::steady_clock::time_point due_;
  std::vector<std::function<void(const error&)>> watched_;
  std::jthread thread_;
};

}  // namespace

void fail_if_blocked(std::function<void(const error&)> fail) {
  boost::asio::use_service<future_watch>(*this_thread_role().owner).add(std::move(fail));
}

}  // namespace troupe::actors
