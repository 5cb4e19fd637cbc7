// node_clock: the only periodic work of a node's shards. Once a second it samples the clocks of the
// other nodes for all of them, and gives each a tick. Independent of what a tick does. Thread-safe.
//
//   blocks   no; it runs on a loop_actor while it has subscribers
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>

#include "actors/loop_actor.hpp"
#include "durable/host/host_services.hpp"
#include "durable/host/voter_clocks.hpp"

namespace troupe::durable {

class node_clock : public std::enable_shared_from_this<node_clock> {
 public:
  /// How often to look for what sends no notice, such as the first clock samples.
  static constexpr std::uint64_t recheck_ms = 50;

  /// The one clock of that node.
  static std::shared_ptr<node_clock> of(const host_services& node);
  explicit node_clock(const host_services& node);

  [[nodiscard]] const std::shared_ptr<clock_samples>& samples() const { return samples_; }
  /// `tick` runs on an I/O thread, and may be running when unsubscribe() returns.
  void subscribe(const void* who, caf::actor_system& system, std::function<void()> tick);
  void unsubscribe(const void* who);
  /// No clock is sampled before this is called, because older releases do not know the request.
  /// `is_urgent`: the next samples are taken at once, unless the last are younger than recheck_ms.
  void want_samples(bool is_urgent);

 private:
  using time_point = actors::loop_actor::time_point;

  time_point step(time_point now);

  const std::shared_ptr<const groups::node_facts> facts_;
  const std::shared_ptr<const groups::neighbours> nodes_;
  const std::shared_ptr<clock_samples> samples_ = std::make_shared<clock_samples>();
  const std::shared_ptr<voter_clocks> all_nodes_;
  std::atomic<bool> is_wanted_{false};
  std::atomic<bool> is_urgent_{false};

  std::mutex mutex_;
  std::map<const void*, std::function<void()>> subscribers_;
  std::shared_ptr<actors::loop_actor> loop_;  ///< null without subscribers
  time_point recheck_at_;
  time_point tick_at_;
};

}  // namespace troupe::durable
