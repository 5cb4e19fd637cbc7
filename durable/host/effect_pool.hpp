// effect_pool: the threads on which an app's effect handlers run and may block. Independent of
// what they do. Thread-safe.
//
//   bound   threads_max threads, started on demand; each shard's driver queues as many jobs
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

namespace troupe::durable {

class effect_pool {
 public:
  explicit effect_pool(std::size_t threads_max = 16) : threads_max_(threads_max) {}
  effect_pool(const effect_pool&) = delete;
  effect_pool& operator=(const effect_pool&) = delete;
  ~effect_pool() { stop(); }

  /// Does nothing after stop(). Throws std::system_error if a thread cannot be started.
  void run(std::function<void()> job, const void* owner = nullptr);
  /// Drops the jobs of `owner` that have not started.
  void clear(const void* owner = nullptr);
  /// Drops all such jobs, and waits for the others.
  void stop();
  [[nodiscard]] std::size_t running() const;

 private:
  void work();

  const std::size_t threads_max_;
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<std::pair<const void*, std::function<void()>>> jobs_;
  std::vector<std::thread> threads_;
  std::size_t busy_ = 0;
  bool is_stopped_ = false;
};

}  // namespace troupe::durable
