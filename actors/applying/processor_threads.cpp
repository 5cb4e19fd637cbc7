#include "actors/applying/processor_threads.hpp"

#include <algorithm>
#include <system_error>
#include <thread>
#include <utility>

#include "actors/logging.hpp"
#include "persistence/thread_name.hpp"

namespace troupe::actors {

void processor_threads::add(std::span<const job> jobs) {
  std::unique_lock lock(guard_);
  waiting_.insert(waiting_.end(), jobs.begin(), jobs.end());
  if (!has_spare_) start_spare();
  const auto woken_workers = std::min(idle_, jobs.size());
  const bool wakes_spare =
      std::exchange(is_spare_asleep_, false) || (workers_ < usual_ && waiting_.size() > idle_);
  lock.unlock();
  for (std::size_t i = 0; i < woken_workers; ++i) for_workers_.notify_one();
  if (wakes_spare) for_spare_.notify_one();
}

void processor_threads::start_spare() {
  if (is_stopped_) return;
  try {
    std::thread([this] {
      persistence::name_this_thread("processors");
      std::unique_lock lock(guard_);
      if (wait_as_spare(lock)) work(lock);
      --threads_;
      std::notify_all_at_thread_exit(for_stop_, std::move(lock));
    }).detach();
    has_spare_ = true;
    ++threads_;
  } catch (const std::system_error& e) {
    log_warning("cannot start another thread for processors: {}", e.what());
  }
}

bool processor_threads::wait_as_spare(std::unique_lock<std::mutex>& lock) {
  const auto is_short = [this] { return waiting_.size() > idle_; };
  const auto is_called = [&] { return is_stopped_ || (is_short() && workers_ < usual_); };
  for (;;) {
    const auto taken_before = taken_;
    const bool was_short = is_short();
    if (for_spare_.wait_for(lock, held_max, is_called)) break;
    if (taken_ != taken_before) continue;
    if (was_short && is_short()) break;
    if (!waiting_.empty()) continue;
    is_spare_asleep_ = true;
    for_spare_.wait(lock, [this] { return is_stopped_ || !is_spare_asleep_; });
  }
  has_spare_ = false;
  start_spare();
  return !is_stopped_;
}

void processor_threads::work(std::unique_lock<std::mutex>& lock) {
  ++workers_;
  while (!is_stopped_) {
    if (waiting_.empty()) {
      if (idle_ >= idle_max_) break;
      ++idle_;
      for_workers_.wait(lock, [this] { return is_stopped_ || !waiting_.empty(); });
      --idle_;
      continue;
    }
    auto* const next = waiting_.front();
    waiting_.pop_front();
    ++taken_;
    lock.unlock();
    const bool has_more = run_(next);
    lock.lock();
    if (has_more) waiting_.push_back(next);
  }
  --workers_;
}

std::deque<processor_threads::job> processor_threads::stop() {
  std::unique_lock lock(guard_);
  is_stopped_ = true;
  for_workers_.notify_all();
  for_spare_.notify_all();
  for_stop_.wait(lock, [this] { return threads_ == 0; });
  return std::exchange(waiting_, {});
}

}  // namespace troupe::actors
