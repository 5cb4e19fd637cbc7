// leader_work: runs a driver (shard/driving/driver.hpp) for one term of leadership: sends its
// requests, runs its effects and gives it their results. Not thread-safe, but results may arrive on
// any thread and after its destruction.
//
// The leader also logs the handlers and effect attempts that follow from a traced call
// (docs/how-to/monitor.md#time-a-write-inside-the-nodes), without keys or values: at most 100 lines
// a second per process.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/loop_actor.hpp"
#include "durable/host/effect_pool.hpp"
#include "durable/shard/driving/driver.hpp"
#include "durable/shard/storage/commit_summary.hpp"

namespace troupe::durable {

struct leader_services {
  std::shared_ptr<const app_definition> app;
  std::string group;
  std::function<void(driver_request, completion)> send;
  /// On the effect's thread, after each attempt.
  std::function<void(const effect_attempt&, const attempt_result&)> attempted;
};

class leader_work {
 public:
  /// `effects` outlives this object. `loop` is woken when run() has new input.
  leader_work(leader_services services, const actors::loop_actor& loop, effect_pool& effects,
              std::uint64_t origin);
  leader_work(const leader_work&) = delete;
  leader_work& operator=(const leader_work&) = delete;
  ~leader_work() = default;

  /// Returns the cluster time at which to call it again, unless an input comes first.
  std::uint64_t run(const shard_status& status, std::uint32_t active_version, std::uint64_t now_ms);
  [[nodiscard]] const effect_schedule& effects() const { return driver_.effects(); }
  [[nodiscard]] const std::string& schema_problem() const { return driver_.schema_problem(); }

 private:
  /// Bounded by the driver's requests and attempts in flight.
  struct results {
    std::vector<std::pair<std::uint64_t, result>> replies;
    std::vector<std::pair<std::uint64_t, attempt_result>> attempts;
  };

  void start(effect_attempt effect, std::uint32_t shard);

  effect_pool& effects_;
  const std::shared_ptr<const leader_services> services_;
  const actors::inbox<results> inbox_;
  driver driver_;
};

/// Does nothing unless the handler's trace is sampled. Thread-safe.
void log_traced_handler(const std::string& app, const handler_report& handled);

}  // namespace troupe::durable
