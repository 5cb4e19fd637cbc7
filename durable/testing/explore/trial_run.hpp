// trial_run: one call of a test's function, with a new or a given plan. Independent of searching
// and shrinking.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "durable/testing/explore/plan_run.hpp"
#include "durable/testing/explore/search.hpp"
#include "raft/seed.hpp"

namespace troupe::durable::explorer {

/// What all runs of one explore() share.
struct exploration {
  std::shared_ptr<const program> tested;
  const std::function<void(testing::trial&)>& test;
  const testing::explore_options& options;
};

class trial_run final : public trial_result {
 public:
  /// Runs the test. Throws misuse, and passes on the test's exceptions that are no std::exception.
  trial_run(const exploration& shared, trial_order order);

 private:
  friend class testing::trial;
  /// Leaves the test's function after a failure.
  struct has_failed {};

  void run();
  /// Throws misuse before run().
  plan_run& finished(std::string_view function);
  void fail(finding found);

  const exploration& shared_;
  trial_order order_;
  scenario declared_;
  raft::chance random_;
  std::optional<plan_run> run_;
  bool has_drained_ = false;
};

}  // namespace troupe::durable::explorer
