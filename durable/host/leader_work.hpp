// leader_work: runs a driver (durable/shard/driver.hpp) for one term of leadership: sends its
// requests, runs its effects and gives it their results. Not thread-safe, but results may arrive on
// any thread and after its destruction.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "durable/host/effect_pool.hpp"
#include "durable/shard/driver.hpp"

namespace troupe::durable {

struct leader_services {
  std::shared_ptr<const app_definition> app;
  std::function<void(driver_request, completion)> send;
  std::function<void()> wake;  ///< asks for a call of run(); from any thread
  /// On the effect's thread, after each attempt.
  std::function<void(const effect_attempt&, const attempt_result&)> attempted;
};

class leader_work {
 public:
  /// `effects` outlives this object.
  leader_work(leader_services services, effect_pool& effects, std::uint64_t origin);
  leader_work(const leader_work&) = delete;
  leader_work& operator=(const leader_work&) = delete;
  ~leader_work() = default;

  /// Returns the cluster time at which to call it again, unless an input comes first.
  std::uint64_t run(const shard_status& status, std::uint32_t active_version, std::uint64_t now_ms);
  [[nodiscard]] const effect_schedule& effects() const { return driver_.effects(); }

 private:
  struct inbox;
  void start(effect_attempt effect, std::uint32_t shard);

  effect_pool& effects_;
  const std::shared_ptr<inbox> inbox_;
  driver driver_;
};

}  // namespace troupe::durable
