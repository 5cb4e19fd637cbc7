// check_runs: replays exported runs against an app's current code
// (docs/how-to/release-an-app.md#check-the-unfinished-runs).
// Independent of test frameworks; link troupe::testing.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "troupe/app.hpp"
#include "troupe/test_cluster.hpp"

namespace troupe::testing {

struct stuck_run {
  std::string type;
  std::string key;
  std::uint32_t version = 0;  ///< the run's
  std::string reason;
};

/// Replays each run in a file from `troupectl workflow export`, and returns those that would get
/// stuck or cannot be checked. A run that is already stuck is replayed as by `resume`. No step
/// runs. Throws failure if the app is invalid, or the file cannot be read or is not an export.
[[nodiscard]] std::vector<stuck_run> check_runs(const app& tested, const std::string& path);

}  // namespace troupe::testing
