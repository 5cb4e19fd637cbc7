// effect_faults: runs the stubs of a run's effects, with the faults that its plan has announced.
// Independent of actors and of node faults.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "durable/testing/effect_recorder.hpp"
#include "durable/testing/explore/plan.hpp"
#include "durable/testing/explore/scenario.hpp"
#include "durable/testing/explore/timeline.hpp"

namespace troupe::durable::explorer {

class effect_faults {
 public:
  /// The timeline must outlive it.
  effect_faults(const scenario& declared, timeline& events);

  /// The next effect of its type that has no fault yet gets this one.
  void announce(const action& fault) { announced_[fault.type].push_back(fault); }
  /// See simulation_hooks::attempt().
  void attempt(simulated_cluster& cluster, std::shared_ptr<const app_definition> app,
               effect_attempt effect, std::function<void(attempt_result)> done);

  /// Whether an attempt of this type is in a long delay.
  [[nodiscard]] bool is_delayed(const std::string& type) const {
    return delayed_.contains(type) && delayed_.at(type) > 0;
  }
  /// Whether any other attempt is running, or has just ended.
  [[nodiscard]] bool is_active(time_point now) const { return now < active_until_; }

 private:
  struct running {
    simulated_cluster& cluster;
    std::shared_ptr<const app_definition> app;
    effect_attempt effect;
    std::function<void(attempt_result)> done;
  };
  using running_ptr = std::shared_ptr<const running>;

  void begin(const running_ptr& one);
  std::optional<action> take_fault(const effect_attempt& effect);
  void run_with(const action& fault, const running_ptr& one);
  attempt_result run_stub(const running& one, const std::string& remark);
  void note(const running& one, std::string what, attempt_result result = {});
  void finish(const running_ptr& one, attempt_result result);
  void delay(const running_ptr& one, std::uint32_t ms, std::function<void()> next);
  /// After the latency of a healthy service.
  void soon(simulated_cluster& cluster, std::function<void()> next);

  timeline& events_;
  effect_recorder stubs_;
  std::map<std::string, std::deque<action>> announced_;  ///< by effect type
  /// By attempt::key, for each effect that was attempted: the fault of its next attempt.
  std::map<std::string, std::optional<action>> lasting_;
  std::map<std::string, int> delayed_;  ///< by effect type
  time_point active_until_{};
};

}  // namespace troupe::durable::explorer
