// outage: lets a command that runs until it is stopped wait for nodes that restart. Independent of
// what the command requests.
#pragma once

#include <iostream>
#include <utility>

#include "apps/ctl/cluster_client.hpp"
#include "apps/ctl/shown_text.hpp"

namespace troupe::apps {

/// Reports the start and the end of each outage once, on stderr.
class outage {
 public:
  /// Whether the command should repeat the request that failed.
  [[nodiscard]] bool should_retry(const failure& failed) {
    if (failed.exit_code != exit_unreachable) return false;
    if (!std::exchange(is_reported_, true)) {
      std::cerr << "troupectl: waiting: " << printable(failed.message) << '\n';
    }
    return true;
  }

  /// Call after each request that succeeded.
  void end() {
    if (std::exchange(is_reported_, false)) std::cerr << "troupectl: resumed\n";
  }

 private:
  bool is_reported_ = false;
};

}  // namespace troupe::apps
