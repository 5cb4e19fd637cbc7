// blocking_work: threads for jobs that block: name lookups, disks, users' handlers. A thread starts
// when a job finds none idle, and stays until stop(). Independent of what the jobs do.
//
// Thread-safe. Tenants take turns. Bound: jobs_max jobs, running or waiting; beyond it the tenant
// that has the most is rejected, and beyond twice as many every tenant.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "actors/fair_shares.hpp"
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
  [[nodiscard]] bool post(std::function<void()> job, std::uint64_t tenant = 0) {
    const std::lock_guard lock(guard_);
    if (is_stopped_) return false;
    const auto jobs = jobs_->load();
    if (jobs >= jobs_max_ && (jobs / 2 >= jobs_max_ || !shares_.gives_way_to(tenant))) return false;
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
    waiting_.emplace(tenant, std::move(job));
    shares_.add(tenant);
    ++*jobs_;
    changed_.notify_one();
    return true;
  }

  /// Drops the jobs that wait, and waits for those that run. Not to be called by a job.
  void stop() {
    job_table dropped;  // captures are destroyed without the lock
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
  /// By tenant, and then in the order of their arrival.
  using job_table = std::multimap<std::uint64_t, std::function<void()>>;

  void work() {
    persistence::name_this_thread("blocking_work");  // instead of the name of the first caller
    for (;;) {
      std::unique_lock lock(guard_);
      changed_.wait(lock, [this] { return is_stopped_ || !waiting_.empty(); });
      if (is_stopped_) return;
      auto next = waiting_.upper_bound(last_tenant_);
      if (next == waiting_.end()) next = waiting_.begin();
      const auto job = std::exchange(next->second, nullptr);
      last_tenant_ = next->first;
      waiting_.erase(next);
      shares_.remove(last_tenant_);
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
  job_table waiting_;
  fair_shares<std::uint64_t> shares_;  ///< of the jobs that wait
  std::uint64_t last_tenant_ = 0;
  std::vector<std::jthread> threads_;
};

}  // namespace troupe::actors
