#include "durable/host/node_clock.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "durable/host/clock_exchange.hpp"

namespace troupe::durable {

std::shared_ptr<node_clock> node_clock::of(const host_services& node) {
  // A clock keeps its node's facts alive, so their address identifies the node.
  static std::mutex guard;
  static std::map<const groups::node_facts*, std::weak_ptr<node_clock>> clocks;
  const std::lock_guard lock(guard);
  std::erase_if(clocks, [](const auto& known) { return known.second.expired(); });
  auto& known = clocks[node.facts.get()];
  auto clock = known.lock();
  if (!clock) known = clock = std::make_shared<node_clock>(node);
  return clock;
}

node_clock::node_clock(const host_services& node)
    : facts_(node.facts),
      nodes_(node.nodes),
      all_nodes_(std::make_shared<voter_clocks>(facts_->self, samples_)) {
  share_cluster_time(*node.nodes, samples_);
}

void node_clock::subscribe(const void* who, caf::actor_system& system, std::function<void()> tick) {
  const std::lock_guard lock(mutex_);
  subscribers_[who] = std::move(tick);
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
  subscribers_.erase(who);
  if (subscribers_.empty() && loop_) std::exchange(loop_, nullptr)->stop();
}

void node_clock::want_samples(bool is_urgent) {
  if (is_wanted_ && !is_urgent) return;
  is_wanted_ = true;
  if (is_urgent_.exchange(true)) return;
  const std::lock_guard lock(mutex_);
  if (loop_) loop_->wake();
}

node_clock::time_point node_clock::step(time_point now) {
  std::vector<std::function<void()>> ticks;
  std::unique_lock lock(mutex_);
  const bool is_tick = now >= tick_at_;
  if (is_tick) {
    tick_at_ = now + std::chrono::milliseconds(voter_clocks::sample_interval_ms);
    for (const auto& [who, tick] : subscribers_) ticks.push_back(tick);
  }
  const bool takes_samples = is_wanted_ && (is_tick || (is_urgent_ && now >= recheck_at_));
  if (takes_samples) {
    recheck_at_ = now + std::chrono::milliseconds(recheck_ms);
    is_urgent_ = false;
  }
  const auto next = is_urgent_ ? std::min(tick_at_, recheck_at_) : tick_at_;
  lock.unlock();

  if (takes_samples) {
    std::vector<raft::node_id> nodes;
    for (const auto& other : nodes_->others()) nodes.push_back(other.node);
    all_nodes_->set_voters(std::move(nodes));
    sample_clocks(*nodes_, all_nodes_);
  }
  for (const auto& tick : ticks) tick();
  return next;
}

}  // namespace troupe::durable
