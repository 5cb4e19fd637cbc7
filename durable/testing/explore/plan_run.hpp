// plan_run: carries out one plan in a simulation, and then lets the app drain. Skips the time in
// which the app only waits. Independent of where the plan comes from.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "durable/testing/explore/app_monitor.hpp"
#include "durable/testing/explore/effect_faults.hpp"
#include "durable/testing/explore/node_faults.hpp"
#include "durable/testing/explore/plan.hpp"

namespace troupe::durable::explorer {

class plan_run final : public simulation_hooks {
 public:
  /// The arguments must outlive it.
  plan_run(const scenario& declared, const testing::explore_options& options, timeline& events);

  /// Call it once. Throws misuse if the plan does not fit the scenario, and testing::failure if the
  /// simulation fails. Ends early if the monitor has a failure.
  void run(const plan& given);

  [[nodiscard]] app_monitor& monitor() { return monitor_; }
  [[nodiscard]] testing::simulation& sim() { return *sim_; }
  [[nodiscard]] const std::vector<finished_call>& calls() const { return calls_; }

  void committed(committed_entry entry) override;
  std::string diverged(applier first, const committed_entry& later) override;
  void attempt(simulated_cluster& cluster, std::shared_ptr<const app_definition> app,
               effect_attempt effect, std::function<void(attempt_result)> done) override;
  [[nodiscard]] std::chrono::milliseconds stall_of(std::uint32_t shard) const override;

 private:
  void start(std::uint64_t seed);
  void prepare(const preparation& one);
  void perform(const action& next);
  void call(const action& next);
  void wait_for_timer(const action& next);
  void drain();

  [[nodiscard]] std::uint64_t now_ms() const;
  [[nodiscard]] std::uint64_t horizon_ms() const;
  void run_for(std::uint64_t ms);
  /// Until `end_ms`. With never_ms, until nothing is left to wait for.
  void pass_time(std::uint64_t end_ms, int timer_runs);
  /// The time at which something happens next: now or earlier while the app is busy.
  [[nodiscard]] std::uint64_t next_activity_ms(int timer_runs, std::uint64_t last_timer_ms) const;
  [[nodiscard]] bool has_messages(std::uint32_t shard) const;
  [[nodiscard]] std::uint64_t next_attempt_ms(const work_item& effect) const;

  const scenario& declared_;
  const testing::explore_options& options_;
  timeline& events_;
  app_monitor monitor_;
  effect_faults effects_;
  std::vector<std::uint64_t> stalled_until_ms_;  ///< by shard; 0 if it has had no stall
  std::vector<finished_call> calls_;
  int calls_in_flight_ = 0;
  std::optional<testing::simulation> sim_;  ///< its events refer to the members above
  std::optional<node_faults> nodes_;
};

}  // namespace troupe::durable::explorer
