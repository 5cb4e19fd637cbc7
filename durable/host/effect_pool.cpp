#include "durable/host/effect_pool.hpp"

#include <algorithm>
#include <utility>

#include "actors/contained.hpp"

namespace troupe::durable {

void effect_pool::run(job_facts facts, std::function<void()> job) {
  const std::lock_guard lock(mutex_);
  if (is_stopped_) return;
  if (running_.size() + jobs_.size() >= threads_.size()) threads_.emplace_back([this] { work(); });
  jobs_.emplace_back(std::move(facts), std::move(job));
  changed_.notify_one();
}

void effect_pool::stop() {
  std::unique_lock lock(mutex_);
  is_stopped_ = true;
  const auto dropped = std::exchange(jobs_, {});  // their slots wake drivers: not under the mutex
  auto threads = std::exchange(threads_, {});
  changed_.notify_all();
  lock.unlock();
  for (auto& thread : threads) thread.join();
}

void effect_pool::work() {
  std::unique_lock lock(mutex_);
  for (;;) {
    changed_.wait(lock, [this] { return is_stopped_ || !jobs_.empty(); });
    if (is_stopped_) return;
    auto [facts, job] = std::move(jobs_.front());
    jobs_.pop_front();
    const auto own = running_.insert(running_.end(), {std::move(facts), clock::now()});
    lock.unlock();
    actors::contained("an effect", job);
    lock.lock();
    note_if_late(*own, clock::now());
    running_.erase(own);
    lock.unlock();
    // Frees the slot, now that this thread counts as idle, so there are no more threads than slots.
    job = {};
    lock.lock();
  }
}

std::size_t effect_pool::running() const {
  const std::lock_guard lock(mutex_);
  return running_.size();
}

std::vector<overdue_effect> effect_pool::overdue(clock::time_point now) const {
  std::vector<overdue_effect> all;
  const std::lock_guard lock(mutex_);
  for (const auto& job : running_) {
    const auto age = std::chrono::ceil<std::chrono::milliseconds>(now - job.started);
    if (age <= job.facts.timeout) continue;
    const auto same = std::ranges::find_if(all, [&](const overdue_effect& one) {
      return one.shard == job.facts.shard && one.name == job.facts.effect;
    });
    if (same != all.end()) {
      ++same->count;  // the list is by age, so the first was the oldest
    } else {
      all.push_back(
          {job.facts.effect, {}, job.facts.shard, 1, static_cast<std::uint64_t>(age.count())});
    }
  }
  return all;
}

std::map<std::string, effect_pool::late_jobs> effect_pool::take_late_jobs(clock::time_point now) {
  const std::lock_guard lock(mutex_);
  for (auto& job : running_) note_if_late(job, now);
  return std::exchange(late_, {});
}

void effect_pool::note_if_late(running_job& job, clock::time_point now) {
  if (now <= job.started + job.facts.timeout || std::exchange(job.is_noted, true)) return;
  auto& late = late_[job.facts.effect];
  late = {late.count + 1, job.facts};
}

}  // namespace troupe::durable
