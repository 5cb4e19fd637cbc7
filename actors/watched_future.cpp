#include "actors/watched_future.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <thread>
#include <vector>

#include "actors/own_thread.hpp"
#include "persistence/thread_name.hpp"

namespace troupe {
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
    ++round_;
    boost::asio::post(get_io_context(), [this] {
      const std::lock_guard relock(guard_);
      watched_.clear();
    });
    added_.notify_one();
  }

 private:
  /// Together well below the default election timeout, and well above a busy node's delay of a
  /// handler. Waits are counted, so that a pause of the whole process counts as only one.
  static constexpr int waits_max = 5;
  static constexpr std::chrono::milliseconds wait{50};

  void run(const std::stop_token& stop) {
    persistence::name_this_thread("future_watch");
    const error why{error_code::outcome_unknown,
                    "the future was created on an I/O thread, and the I/O threads are blocked. Do "
                    "not wait for a future there; pass a callback instead",
                    {}};
    std::unique_lock lock(guard_);
    while (added_.wait(lock, stop, [this] { return !watched_.empty(); })) {
      const auto has_run = [this, round = round_] { return round_ != round || watched_.empty(); };
      int waits = 0;
      while (waits < waits_max && !added_.wait_for(lock, stop, wait, has_run)) ++waits;
      if (waits < waits_max) continue;
      for (const auto& fail : std::exchange(watched_, {})) fail(why);
    }
  }

  void shutdown() override { thread_ = {}; }

  std::mutex guard_;  ///< guards round_ and watched_
  std::condition_variable_any added_;
  std::uint64_t round_ = 0;  ///< counts the posted handlers
  std::vector<std::function<void(const error&)>> watched_;
  std::jthread thread_;
};

}  // namespace

bool watched_future::is_on_io_thread() {
  return actors::this_thread_role().is_io_thread;
}

void watched_future::fail_if_blocked(std::function<void(const error&)> fail) {
  boost::asio::use_service<future_watch>(*actors::this_thread_role().owner).add(std::move(fail));
}

}  // namespace troupe
