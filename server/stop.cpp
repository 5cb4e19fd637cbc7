#include "server/stop.hpp"

#include <spdlog/spdlog.h>

#include <chrono>
#include <cstdlib>
#include <future>
#include <string>

#include "actors/logging.hpp"
#include "durable/host/hosted_app.hpp"
#include "node/node_internals.hpp"

namespace troupe::apps {
namespace {

/// What keeps the node from stopping; empty if nothing is known to.
std::string blocker_of(node& running, bool includes_actors) {
  auto& node = running.inside();
  for (const auto& entry : node.groups->all()) {
    if (entry->monitor()->is_inside_processor()) return "the processor of group " + entry->name();
  }
  if (!includes_actors) return {};
  // The next leader attempts the effect again.
  for (const auto& app : durable::apps_of(running)) {
    if (app->report().running_effects > 0) return "an effect of app " + app->definition().name;
  }
  // Such as a processor that is a CAF actor, outside apply_command.
  return node.system().registry().running() > 0 ? "an actor" : "";
}

}  // namespace

void stop_or_exit(node& running, int exit_code) {
  constexpr std::chrono::seconds timeout{2};
  auto stopped = std::async(std::launch::async, [&running] { running.stop(); });
  for (int waits = 1; stopped.wait_for(timeout) != std::future_status::ready; ++waits) {
    const auto blocker = blocker_of(running, waits > 1);
    if (blocker.empty()) continue;
    actors::log_error("{} does not return; exiting without it", blocker);
    running.inside().settle();
    spdlog::default_logger()->flush();
    std::_Exit(exit_code);
  }
  stopped.get();
  // After a failed write, a thread of RocksDB keeps trying to recover, and would crash in the
  // static objects that a normal exit destroys.
  if (!running.inside().states->flush().ok()) {
    spdlog::default_logger()->flush();
    std::_Exit(exit_code);
  }
}

}  // namespace troupe::apps
