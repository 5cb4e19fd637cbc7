// worker_pool: runs one step for many items on a few threads and shows the progress. Independent of
// what the step does.
#pragma once

#include <cstddef>
#include <functional>
#include <string>

namespace troupe::apps::importing {

struct worker_pool {
  std::size_t threads = 1;

  /// Calls `step` with 0 to `count` - 1. The first exception stops all workers and is rethrown
  /// here. Progress goes to stderr: a live line on a terminal, and always one line at the end.
  void each(const std::string& title, std::size_t count,
            const std::function<void(std::size_t)>& step) const;
};

}  // namespace troupe::apps::importing
