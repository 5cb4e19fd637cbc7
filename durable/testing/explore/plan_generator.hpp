// plan_generator: turns a seed into the actions of a plan. Independent of the simulation, and of
// the app's language.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "durable/testing/explore/plan.hpp"
#include "raft/seed.hpp"

namespace troupe::durable::explorer {

/// What a plan may do.
struct plan_space {
  struct call {
    std::string type;
    std::vector<std::string> keys;
    std::string message;
    std::function<std::string()> make_json;  ///< may throw misuse
  };

  std::vector<call> calls{};
  std::vector<std::string> effects{};
  std::vector<std::string> failing_effects{};
  /// Of workers, as "type.handler". Like effects, they may run late or twice.
  std::vector<std::string> handlers{};
  std::uint32_t nodes = 3;
  std::uint32_t shards = 1;
  bool may_upgrade = false;
  bool has_workers = false;
};

std::vector<action> generate_actions(const plan_space& space, raft::chance& random,
                                     int actions_max);

}  // namespace troupe::durable::explorer
