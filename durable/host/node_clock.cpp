#include "durable/host/node_clock.hpp"

#include <utility>
#include <vector>

#include "actors/contained.hpp"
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
  if (actor_) return;
  actor_ = std::make_shared<driver_actor>();
  actor_->start(system, [self = shared_from_this()] {
    std::chrono::milliseconds pause{voter_clocks::sample_interval_ms};
    actors::contained("the node's clock", [&] { pause = self->take_turn(); });
    return pause;
  });
}

void node_clock::unsubscribe(const void* who) {
  const std::lock_guard lock(mutex_);
  subscribers_.erase(who);
  if (subscribers_.empty() && actor_) std::exchange(actor_, nullptr)->stop();
}

void node_clock::want_samples(bool is_urgent) {
  if (is_wanted_ && !is_urgent) return;
  is_wanted_ = true;
  if (is_urgent_.exchange(true)) return;
  const std::lock_guard lock(mutex_);
  if (actor_) actor_->wake();
}

std::chrono::milliseconds node_clock::take_turn() {
  constexpr auto interval_ms = voter_clocks::sample_interval_ms;
  const auto now_ms = read_local_time().monotonic_ms;
  std::vector<std::function<void()>> ticks;
  std::unique_lock lock(mutex_);
  const bool is_tick = now_ms >= ticked_ms_ + interval_ms;
  if (is_tick) {
    ticked_ms_ = now_ms;
    for (const auto& [who, tick] : subscribers_) ticks.push_back(tick);
  }
  const bool takes_samples =
      is_wanted_ && (is_tick || (is_urgent_ && now_ms >= sampled_ms_ + recheck_ms));
  if (takes_samples) {
    sampled_ms_ = now_ms;
    is_urgent_ = false;
  }
  const auto pause_ms = is_urgent_ ? recheck_ms : ticked_ms_ + interval_ms - now_ms;
  lock.unlock();

  if (takes_samples) {
    std::vector<raft::node_id> nodes;
    for (const auto& other : nodes_->others()) nodes.push_back(other.node);
    all_nodes_->set_voters(std::move(nodes));
    sample_clocks(*nodes_, all_nodes_);
  }
  for (const auto& tick : ticks) tick();
  return std::chrono::milliseconds(pause_ms);
}

}  // namespace troupe::durable
