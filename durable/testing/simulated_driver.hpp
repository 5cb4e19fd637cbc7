// simulated_driver: runs a shard's driver for one term of a simulated leader: carries out its
// requests and effect attempts in virtual time. Independent of Raft.
#pragma once

#include <map>
#include <memory>

#include "durable/shard/driving/driver.hpp"

namespace troupe::durable {

class simulated_cluster;
class simulated_member;

/// Its member destroys it when the term ends. Results that arrive later are dropped.
class simulated_driver : public std::enable_shared_from_this<simulated_driver> {
 public:
  simulated_driver(simulated_cluster& cluster, simulated_member& member,
                   std::shared_ptr<const app_definition> app);

  /// Returns the cluster time at which to call it again, or never_ms.
  std::uint64_t step(const shard_status& status, std::uint64_t now_ms);
  [[nodiscard]] const effect_schedule& effects() const { return driver_.effects(); }

 private:
  void submit(driver_request request);
  void start(effect_attempt effect);
  void finish(std::uint64_t effect_id, attempt_result outcome);
  /// Calls `input` after `delay` if this driver still exists, and then lets the member react.
  void later(std::chrono::milliseconds delay, std::function<void(simulated_driver&)> input);

  simulated_cluster& cluster_;
  simulated_member& member_;
  std::shared_ptr<const app_definition> app_;
  driver driver_;
  std::map<std::uint64_t, effect_slot> slots_;  ///< of the running attempts, by effect
};

}  // namespace troupe::durable
