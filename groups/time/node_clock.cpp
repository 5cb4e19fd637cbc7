#include "groups/time/node_clock.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "groups/time/clock_exchange.hpp"

namespace troupe::groups {

node_clock::node_clock(raft::node_id self, const std::shared_ptr<neighbours>& nodes)
    : self_(self), nodes_(nodes), all_nodes_(std::make_shared<voter_clocks>(self, samples_)) {
  share_cluster_time(*nodes, samples_);
}

void node_clock::subscribe(const void* who, caf::actor_system& system, std::function<void()> tick) {
  const std::lock_guard lock(mutex_);
  subscribers_.try_emplace(who);
  if (tick) ticks_[who] = std::move(tick);
  if (loop_) return;
  loop_ =
      std::make_shared<actors::loop_actor>("node_clock", actors::loop_actor::runs::on_io_threads);
  // The step keeps its loop alive, so that unsubscribe() need not wait for it.
  loop_->start(system, [self = shared_from_this(), loop = loop_](time_point now) {
    return self->step(now);
  });
}

void node_clock::unsubscribe(const void* who) {
  const std::lock_guard lock(mutex_);
  ticks_.erase(who);
  if (const auto gone = subscribers_.extract(who)) deadlines_.erase({gone.mapped().due_ms, who});
  if (subscribers_.empty() && loop_) std::exchange(loop_, nullptr)->stop();
}

void node_clock::want_samples(bool is_urgent) {
  if (is_wanted_ && !is_urgent) return;
  is_wanted_ = true;
  if (is_urgent_.exchange(true)) return;
  const std::lock_guard lock(mutex_);
  if (loop_) loop_->wake();
}

void node_clock::keep_time() {
  if (!keeps_time_.exchange(true)) want_samples(true);
}

std::uint64_t node_clock::cluster_time_ms() {
  const auto time_ms = all_nodes_->read(read_local_time(), 0).time_ms;
  if (time_ms == 0) want_samples(true);
  return time_ms;
}

void node_clock::wake_at(const void* who, std::uint64_t time_ms, std::function<void()> wake) {
  const std::lock_guard lock(mutex_);
  auto& each = subscribers_.at(who);
  if (each.due_ms == time_ms) return;
  deadlines_.erase({std::exchange(each.due_ms, time_ms), who});
  each.wake = std::move(wake);
  if (time_ms == 0) return;
  deadlines_.emplace(time_ms, who);
  if (deadlines_.begin()->second == who) loop_->wake();
}

node_clock::time_point node_clock::step(time_point now) {
  std::vector<std::function<void()>> ticks;
  std::unique_lock lock(mutex_);
  const bool is_tick = now >= tick_at_;
  if (is_tick) {
    tick_at_ = now + std::chrono::milliseconds(voter_clocks::sample_interval_ms);
    for (const auto& [who, tick] : ticks_) ticks.push_back(tick);
  }
  const bool takes_samples = is_wanted_ && (is_tick || (is_urgent_ && now >= recheck_at_));
  if (takes_samples) {
    recheck_at_ = now + std::chrono::milliseconds(recheck_ms);
    is_urgent_ = false;
  }
  const auto next = is_urgent_ ? std::min(tick_at_, recheck_at_) : tick_at_;
  lock.unlock();

  if (takes_samples) {
    std::vector<raft::node_id> nodes{self_};
    for (const auto& other : nodes_->others()) nodes.push_back(other.node);
    all_nodes_->set_voters(std::move(nodes));
    sample_clocks(*nodes_, all_nodes_);
  }
  for (const auto& tick : ticks) tick();
  return keeps_time_ ? std::min(next, wake_due(now)) : next;
}

node_clock::time_point node_clock::wake_due(time_point now) {
  const auto time_ms = cluster_time_ms();  // at each tick, also without deadlines
  std::vector<std::function<void()>> due;
  std::unique_lock lock(mutex_);
  for (; !deadlines_.empty() && deadlines_.begin()->first <= time_ms;
       deadlines_.erase(deadlines_.begin())) {
    auto& each = subscribers_.at(deadlines_.begin()->second);
    each.due_ms = 0;
    due.push_back(std::exchange(each.wake, nullptr));
  }
  auto pause_ms = time_ms == 0 ? recheck_ms : voter_clocks::sample_interval_ms;
  if (!deadlines_.empty()) pause_ms = std::min(pause_ms, deadlines_.begin()->first - time_ms);
  lock.unlock();
  for (const auto& wake : due) wake();
  return now + std::chrono::milliseconds(pause_ms);
}

}  // namespace troupe::groups
