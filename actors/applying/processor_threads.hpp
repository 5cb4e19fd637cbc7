// processor_threads: the threads that run users' processors, apart from the threads that serve
// sockets. When every thread has been held by one job for a moment while other jobs wait, another
// thread is added: a processor that sleeps or hangs delays the others by that moment only.
// Independent of what the jobs are.
//
// Bound: each actor is queued at most once, and there is at most one thread per running job plus a
// spare. Threads are started on demand, and added ones end when they are idle.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <span>

namespace caf {
class resumable;
}

namespace troupe::actors {

class processor_threads {
 public:
  using job = caf::resumable*;
  /// Gives the job one turn. True: it has more to do.
  using runner = std::function<bool(job)>;

  /// `usual` threads work while none of them is held, and at most `idle_max` stay without a job.
  processor_threads(std::size_t usual, std::size_t idle_max, runner run)
      : usual_(usual), idle_max_(idle_max), run_(std::move(run)) {}
  ~processor_threads() { stop(); }
  processor_threads(const processor_threads&) = delete;
  processor_threads& operator=(const processor_threads&) = delete;

  void add(job j) { add(std::span(&j, 1)); }
  void add(std::span<const job> jobs);
  /// Waits for the running jobs, and returns those that did not run.
  std::deque<job> stop();

 private:
  /// The spare thread checks the progress of the workers this often while there are jobs.
  static constexpr std::chrono::milliseconds held_max{10};

  void start_spare();
  /// False: stopped before it was needed.
  bool wait_as_spare(std::unique_lock<std::mutex>& lock);
  void work(std::unique_lock<std::mutex>& lock);

  const std::size_t usual_;
  const std::size_t idle_max_;
  const runner run_;
  std::mutex guard_;
  std::condition_variable for_workers_;
  std::condition_variable for_spare_;
  std::condition_variable for_stop_;
  std::deque<job> waiting_;
  std::uint64_t taken_ = 0;  ///< jobs so far
  std::size_t threads_ = 0;  ///< the workers and the spare
  std::size_t workers_ = 0;
  std::size_t idle_ = 0;  ///< workers
  bool has_spare_ = false;
  bool is_spare_asleep_ = false;
  bool is_stopped_ = false;
};

}  // namespace troupe::actors
