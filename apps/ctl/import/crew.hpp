// crew: does one step for many items on a few threads, and shows how far it is. Knows nothing of
// what the step does.
#pragma once

#include <cstddef>
#include <functional>
#include <string>

namespace troupe::apps::moving {

struct crew {
  std::size_t threads = 1;

  /// Calls `step` with 0 to `count` - 1. The first exception ends all, and is thrown here. Progress
  /// goes to stderr: a changing line on a terminal, and everywhere one line at the end.
  void each(const std::string& title, std::size_t count,
            const std::function<void(std::size_t)>& step) const;
};

}  // namespace troupe::apps::moving
