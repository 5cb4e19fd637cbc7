#include "durable/host/effect_pool.hpp"

#include <utility>

#include "actors/contained.hpp"

namespace troupe::durable {

void effect_pool::run(std::function<void()> job, const void* owner) {
  const std::lock_guard lock(mutex_);
  if (is_stopped_) return;
  if (busy_ + jobs_.size() >= threads_.size() && threads_.size() < threads_max_) {
    threads_.emplace_back([this] { work(); });
  }
  jobs_.emplace_back(owner, std::move(job));
  changed_.notify_one();
}

void effect_pool::clear(const void* owner) {
  const std::lock_guard lock(mutex_);
  std::erase_if(jobs_, [owner](const auto& job) { return job.first == owner; });
}

void effect_pool::stop() {
  std::unique_lock lock(mutex_);
  is_stopped_ = true;
  jobs_.clear();
  auto running = std::exchange(threads_, {});
  changed_.notify_all();
  lock.unlock();
  for (auto& thread : running) thread.join();
}

std::size_t effect_pool::running() const {
  const std::lock_guard lock(mutex_);
  return busy_;
}

void effect_pool::work() {
  std::unique_lock lock(mutex_);
  for (;;) {
    changed_.wait(lock, [this] { return is_stopped_ || !jobs_.empty(); });
    if (is_stopped_) return;
    auto job = std::move(jobs_.front().second);
    jobs_.pop_front();
    ++busy_;
    lock.unlock();
    actors::contained("an effect", job);
    job = {};  // its captures may own a shard, whose destructor calls clear()
    lock.lock();
    --busy_;
  }
}

}  // namespace troupe::durable
