#include "durable/host/leader_work.hpp"

#include <chrono>
#include <mutex>
#include <utility>
#include <vector>

#include "durable/host/trace_log.hpp"
#include "troupe/app.hpp"

namespace troupe::durable {

/// Bounded by the driver's requests and attempts in flight.
struct leader_work::inbox {
  explicit inbox(leader_services given) : services(std::move(given)) {}

  template <class Result>
  void put(std::vector<std::pair<std::uint64_t, Result>>& queue, std::uint64_t id, Result outcome) {
    std::unique_lock lock(mutex);
    queue.emplace_back(id, std::move(outcome));
    lock.unlock();
    services.wake();
  }

  const leader_services services;
  std::mutex mutex;
  std::vector<std::pair<std::uint64_t, result>> replies;
  std::vector<std::pair<std::uint64_t, attempt_result>> attempts;
};

leader_work::leader_work(leader_services services, effect_pool& effects, std::uint64_t origin)
    : effects_(effects),
      inbox_(std::make_shared<inbox>(std::move(services))),
      driver_(inbox_->services.app, {origin, effects.slots(), inbox_->services.wake}) {}

std::uint64_t leader_work::run(const shard_status& status, std::uint32_t active_version,
                               std::uint64_t now_ms) {
  std::unique_lock lock(inbox_->mutex);
  const auto replies = std::exchange(inbox_->replies, {});
  auto attempts = std::exchange(inbox_->attempts, {});
  lock.unlock();
  driver_.observe(status);
  driver_.set_active_version(active_version);
  for (const auto& [id, outcome] : replies) driver_.completed(id, outcome);
  for (auto& [id, outcome] : attempts) driver_.attempt_finished(id, std::move(outcome));

  auto out = driver_.take_output(now_ms);
  for (auto& request : out.requests) {
    auto done = [to = inbox_, id = request.id](result outcome) {
      to->put(to->replies, id, std::move(outcome));
    };
    inbox_->services.send(std::move(request), std::move(done));
  }
  for (auto& effect : out.attempts) start(std::move(effect), status.place.index);
  return out.wake_ms;
}

void leader_work::start(effect_attempt effect, std::uint32_t shard) {
  using std::chrono::milliseconds;
  const milliseconds timeout(effect.timeout_ms);
  effect_pool::job_facts facts{effect.name, shard, effect.id, timeout};
  auto job = [to = inbox_, timeout, effect = std::move(effect)] {
    const auto now = std::chrono::time_point_cast<milliseconds>(std::chrono::system_clock::now());
    const attempt current{effect.key, effect.number, now + timeout};
    auto outcome = run_traced_attempt(*to->services.app, effect, current);
    to->services.attempted(effect, outcome);
    to->put(to->attempts, effect.id, std::move(outcome));
  };
  effects_.run(std::move(facts), std::move(job));
}

}  // namespace troupe::durable
