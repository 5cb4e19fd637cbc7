// pauses: calls functions after a delay, on one process-wide thread, so that a retry neither blocks
// nor recurses. Independent of what is retried.
//
//   bound   one entry for each command of a session that waits for its next attempt: at most 64 a
//           session
//   fails   never; when a node or client stops, cut_short() releases its entries
#pragma once

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <thread>
#include <utility>

namespace troupe {
class group_backend;
}

namespace troupe::groups {

class pauses {
 public:
  using clock = std::chrono::steady_clock;
  using owner = const group_backend*;  ///< identifies whose entry it is; only compared

  /// Never destroyed: its thread may still be waiting when the process exits.
  static pauses& of_process() {
    static auto* const all = new pauses;
    return *all;
  }

  /// `then` must neither block nor throw.
  void after(std::chrono::milliseconds pause, owner of, std::function<void()> then) {
    std::lock_guard lock(guard_);
    if (!std::exchange(has_thread_, true)) std::thread([this] { run(); }).detach();
    waiting_.emplace(clock::now() + pause, caller{of, std::move(then)});
    changed_.notify_all();
  }

  /// Calls all of `of`'s functions at once, and returns after they have. They must not schedule
  /// further calls.
  void cut_short(owner of) {
    std::unique_lock lock(guard_);
    for (;;) {
      const auto next = std::find_if(waiting_.begin(), waiting_.end(),
                                     [of](const auto& w) { return w.second.of == of; });
      if (next != waiting_.end()) {
        call(next, lock);
      } else if (called_ == of && std::this_thread::get_id() != thread_) {
        changed_.wait(lock);
      } else {
        return;
      }
    }
  }

 private:
  struct caller {
    owner of = nullptr;
    std::function<void()> then;
  };
  using callers = std::multimap<clock::time_point, caller>;

  void run() {
    std::unique_lock lock(guard_);
    thread_ = std::this_thread::get_id();
    for (;;) {
      const auto next = waiting_.begin();
      if (next == waiting_.end()) {
        changed_.wait(lock);
      } else if (const auto when = next->first; when > clock::now()) {
        changed_.wait_until(lock, when);
      } else {
        called_ = next->second.of;
        call(next, lock);
        called_ = nullptr;
        changed_.notify_all();
      }
    }
  }

  void call(callers::iterator who, std::unique_lock<std::mutex>& lock) {
    auto taken = waiting_.extract(who);
    lock.unlock();
    taken.mapped().then();
    taken = {};  // captures may be destroyed here
    lock.lock();
  }

  std::mutex guard_;
  std::condition_variable changed_;
  callers waiting_;
  std::thread::id thread_;
  owner called_ = nullptr;  ///< the owner of the running call
  bool has_thread_ = false;
};

}  // namespace troupe::groups
