#include "server/stop.hpp"

#include <spdlog/spdlog.h>

#include <chrono>
#include <cstdlib>
#include <future>
#include <string>

#include "actors/logging.hpp"
#include "groups/node_internals.hpp"

namespace troupe::apps {
namespace {

/// What keeps the node from stopping; empty if nothing is known to.
std::string blocker_of(node::internals& node, bool includes_actors) {
  for (const auto& entry : node.groups->all()) {
    if (entry->monitor()->is_inside_processor()) return "the processor of group " + entry->name();
  }
  // Such as a processor that is a CAF actor, outside apply_command.
  return includes_actors && node.system().registry().running() > 0 ? "an actor" : "";
}

}  // namespace

void stop_or_exit(node& running, int exit_code) {
  constexpr std::chrono::seconds timeout{2};
  auto stopped = std::async(std::launch::async, [&running] { running.stop(); });
  for (int waits = 1; stopped.wait_for(timeout) != std::future_status::ready; ++waits) {
    const auto blocker = blocker_of(running.inside(), waits > 1);
    if (blocker.empty()) continue;
    actors::log_error("{} does not return; exiting without it", blocker);
    running.inside().settle();
    spdlog::default_logger()->flush();
    std::_Exit(exit_code);
  }
  stopped.get();
}

}  // namespace troupe::apps
