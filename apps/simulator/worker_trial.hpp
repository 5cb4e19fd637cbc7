// worker_trial: carries out one plan of the explorer for a worker app, and then lets the app drain.
// It makes the calls and the faults of nodes itself, and asks the SDK for those of workers.
#pragma once

#include <functional>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "apps/simulator/time_skipper.hpp"
#include "durable/testing/explore/search.hpp"
#include "troupe/explore.hpp"

namespace troupe::simulated {

class worker_trial {
 public:
  /// Passes an event to the SDK; see docs/specification/worker-protocol.md#the-simulator.
  using event_sink = std::function<void(nlohmann::json)>;

  /// The references must outlive it, and the cluster must run no event afterwards. Throws misuse if
  /// the plan does not fit `space`.
  worker_trial(http_cluster& cluster, time_skipper& skipper, std::string app,
               const durable::explorer::plan_space& space, const testing::explore_options& options,
               durable::explorer::trial_result& result, event_sink emit);

  /// In place of time_skipper::skip(). `is_busy`: the SDK has a fault in progress.
  void check(bool is_busy);
  [[nodiscard]] bool has_ended() const { return phase_ == phase::ended; }
  /// Keeps the first finding, and ends the trial.
  void fail(durable::explorer::finding found);

 private:
  using action = durable::explorer::action;
  enum class phase : std::uint8_t { acting, waiting, draining, checking, ended };

  void schedule_next();
  void perform(const action& next);
  void break_node(const action& fault);
  void wait_for_timer(const action& wait);
  /// Counts as a fault in progress until then.
  void undo_after(std::uint32_t ms, std::function<void()> undo);
  void call(const action& next);
  /// Repeats the request, as a client does, until it gets a final response or its time is over.
  void request(sent_request sent, duration deadline,
               std::function<void(const http::response&)> done);
  void check_dead_letters();
  void check_runs();
  void end();

  http_cluster& cluster_;
  time_skipper& skipper_;
  const std::string app_;
  const testing::explore_options& options_;
  durable::explorer::trial_result& result_;
  const event_sink emit_;
  std::set<std::string> workflows_;
  phase phase_ = phase::acting;
  std::size_t next_ = 0;
  std::uint64_t end_ms_ = 0;  ///< of the wait, or of the horizon
  int unfinished_ = 0;        ///< requests and faults
  std::multiset<node_id> isolated_;
  duration last_jump_{};
  nlohmann::json calls_ = nlohmann::json::array();
};

}  // namespace troupe::simulated
