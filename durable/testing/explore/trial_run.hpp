// trial_run: one call of a test's function, with a new or a given plan. Independent of searching
// and shrinking.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "durable/testing/explore/plan_run.hpp"
#include "raft/seed.hpp"

namespace troupe::durable::explorer {

/// What all runs of one explore() share.
struct exploration {
  const std::string& name;
  std::shared_ptr<const program> tested;
  const std::function<void(testing::trial&)>& test;
  const testing::explore_options& options;
};

class trial_run {
 public:
  /// Runs the test. With `generates`, the seed of `given` chooses its actions. Throws misuse, and
  /// passes on the test's exceptions that are no std::exception.
  trial_run(const exploration& shared, plan given, bool generates);
  trial_run(const trial_run&) = delete;
  trial_run& operator=(const trial_run&) = delete;

  [[nodiscard]] const plan& used_plan() const { return plan_; }
  [[nodiscard]] const std::optional<finding>& failure() const { return failure_; }
  [[nodiscard]] const timeline& events() const { return events_; }
  [[nodiscard]] int handlers() { return run_ ? run_->monitor().handlers() : 0; }

 private:
  friend class testing::trial;
  /// Leaves the test's function after a failure.
  struct has_failed {};

  void run();
  /// Throws misuse before run().
  plan_run& finished(std::string_view function);
  void fail(finding found);

  const exploration& shared_;
  plan plan_;
  bool generates_;
  scenario declared_;
  raft::chance random_;
  timeline events_;
  std::optional<plan_run> run_;
  bool has_drained_ = false;
  std::optional<finding> failure_;
};

}  // namespace troupe::durable::explorer
