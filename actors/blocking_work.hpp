// blocking_work: threads for jobs that block: name lookups, disks, users' handlers. A thread starts
// when a job finds none idle, and stays until stop(). Independent of what the jobs do.
//
// Thread-safe. Bound: jobs_max jobs, running or waiting; beyond it a job is rejected.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "actors/own_thread.hpp"
#include "actors/queue_table.hpp"
#include "persistence/thread_name.hpp"

namespace troupe::actors {

class blocking_work {
 public:
  blocking_work(std::size_t threads_max, std::size_t jobs_max)
      : threads_max_(threads_max), jobs_max_(jobs_max) {}
  ~blocking_work() { stop(); }
  blocking_work(const blocking_work&) = delete;
  blocking_work& operator=(const blocking_work&) = delete;

  /// False if there are too many jobs, no thread can be started, or after stop(). A job must not
  /// throw. When its captures are destroyed it no longer counts, and its thread is idle.
  [[nodiscard]] bool post(std::function<void()> job) {
    const std::lock_guard lock(guard_);
    if (is_stopped_ || *jobs_ >= jobs_max_) return false;
    try {
      if (*jobs_ >= threads_.size() && threads_.size() < threads_max_) {
        threads_.emplace_back([this, owner = this_thread_role().owner] {
          this_thread_role().owner = owner;
          work();
        });
      }
    } catch (const std::system_error&) {
      return false;
    }
    waiting_.push_back(std::move(job));
    ++*jobs_;
    changed_.notify_one();
    return true;
  }

  /// Drops the jobs that wait, and waits for those that run. Not to be called by a job.
  void stop() {
    std::deque<std::function<void()>> dropped;  // captures are destroyed without the lock
    std::vector<std::jthread> joined;
    const std::lock_guard lock(guard_);
    is_stopped_ = true;
    *jobs_ -= waiting_.size();
    dropped.swap(waiting_);
    joined.swap(threads_);
    changed_.notify_all();
  }
  [[nodiscard]] bool is_stopped() const { return is_stopped_; }

  void show_in(actors::queue_table& queues, const char* name) const {
    queues.add(name, jobs_max_, jobs_);
  }

 private:
  void work() {
    persistence::name_this_thread("blocking_work");  // instead of the name of the first caller
    for (;;) {
      std::unique_lock lock(guard_);
      changed_.wait(lock, [this] { return is_stopped_ || !waiting_.empty(); });
      if (is_stopped_) return;
      const auto job = std::exchange(waiting_.front(), nullptr);
      waiting_.pop_front();
      lock.unlock();
      job();
      --*jobs_;
    }
  }

  const std::size_t threads_max_;
  const std::size_t jobs_max_;
  const queue_length jobs_ = std::make_shared<std::atomic<std::size_t>>(0);
  std::atomic<bool> is_stopped_{false};
  std::mutex guard_;
  std::condition_variable changed_;
  std::deque<std::function<void()>> waiting_;
  std::vector<std::jthread> threads_;
};

}  // namespace troupe::actors
