// search: tries plans until one fails, shrinks it, and writes its report and its plan file.
// Independent of how a plan runs, so C++ apps and workers share it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "durable/testing/explore/coverage.hpp"
#include "durable/testing/explore/finding.hpp"
#include "durable/testing/explore/plan_generator.hpp"
#include "durable/testing/explore/timeline.hpp"

namespace troupe::testing {
struct explore_options;
}

namespace troupe::durable::explorer {

struct trial_order {
  plan given{};
  /// If set, it makes the plan's actions, once the test has declared what may happen.
  std::function<std::vector<action>(const plan_space&, raft::chance&)> choose{};
  bool is_reported = false;  ///< its timeline may be shown
};

/// One run that has ended.
struct trial_result {
  trial_result() = default;
  trial_result(const trial_result&) = delete;
  trial_result& operator=(const trial_result&) = delete;
  virtual ~trial_result() = default;

  plan used{};
  std::optional<finding> failure{};
  timeline events{};
  coverage covered{};
  int handlers = 0;
};

using trial_runner = std::function<std::unique_ptr<trial_result>(trial_order)>;

/// Throws testing::failure with the report, or for a misuse. With a `plan_path` whose file belongs
/// to this exploration, it runs only that plan.
void search(const std::string& name, const testing::explore_options& options,
            const std::string& plan_path, const trial_runner& run);

}  // namespace troupe::durable::explorer
