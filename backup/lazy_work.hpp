// lazy_work: threads for blocking jobs that most nodes never run, so they start with the first job.
//
// Thread-safe. Bound: `jobs_max` jobs, running or waiting; beyond it a job is rejected.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <utility>

#include "actors/blocking_work.hpp"

namespace troupe::groups {

class lazy_work {
 public:
  static constexpr std::size_t jobs_max = 64;

  explicit lazy_work(std::size_t threads) : threads_(threads) {}

  /// False if the queue is full, or after stop(). A job must not throw.
  [[nodiscard]] bool post(std::function<void()> job) {
    const std::lock_guard lock(guard_);
    if (is_stopped_) return false;
    if (!work_) work_ = std::make_unique<actors::blocking_work>(threads_, jobs_max);
    return work_->post(std::move(job));
  }
  /// Drops the waiting jobs and waits for the running ones. Not to be called by a job.
  void stop() {
    std::unique_lock lock(guard_);
    is_stopped_ = true;
    const auto work = std::move(work_);
    lock.unlock();
  }

 private:
  std::size_t threads_;
  std::mutex guard_;
  std::unique_ptr<actors::blocking_work> work_;
  bool is_stopped_ = false;
};

}  // namespace troupe::groups
