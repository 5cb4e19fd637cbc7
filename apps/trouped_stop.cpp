#include "apps/trouped_stop.hpp"

#include <spdlog/spdlog.h>

#include <chrono>
#include <cstdlib>
#include <future>

#include "actors/logging.hpp"
#include "groups/node_internals.hpp"

namespace troupe::apps {

void stop_or_exit(node& running, int exit_code) {
  constexpr std::chrono::seconds processor_timeout{2};
  auto stopped = std::async(std::launch::async, [&running] { running.stop(); });
  while (stopped.wait_for(processor_timeout) != std::future_status::ready) {
    for (const auto& entry : running.inside().groups->all()) {
      if (!entry->monitor()->is_inside_processor()) continue;
      actors::log_error("group {}: the processor does not return; exiting without it",
                        entry->name());
      running.inside().settle();
      spdlog::default_logger()->flush();
      std::_Exit(exit_code);
    }
  }
  stopped.get();
}

}  // namespace troupe::apps
