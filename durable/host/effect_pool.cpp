#include "durable/host/effect_pool.hpp"

#include <algorithm>
#include <system_error>
#include <utility>

#include "actors/contained.hpp"

namespace troupe::durable {

void effect_pool::run(job_facts facts, std::function<void()> job) {
  // Destroying the job frees its slot. Its thread is idle by then, so threads never exceed slots.
  const bool is_taken = threads_.post([this, facts = std::move(facts), job = std::move(job)] {
    std::unique_lock lock(mutex_);
    const auto own = running_.insert(running_.end(), {facts, clock::now()});
    lock.unlock();
    actors::contained("an effect", job);
    lock.lock();
    note_if_late(*own, clock::now());
    running_.erase(own);
  });
  if (is_taken || threads_.is_stopped()) return;
  throw std::system_error(std::make_error_code(std::errc::resource_unavailable_try_again),
                          "starting a thread for an effect");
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
