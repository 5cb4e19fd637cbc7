// ring_check: runs ring_app under random faults and checks the guarantees of durable actors, as
// clients and actors can observe them. Independent of how a shard stores anything.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "troupe/simulation.hpp"

namespace troupe::durable::scenarios {

struct ring_result {
  /// Such as "timers: repeated". Empty if all guarantees hold.
  std::set<std::string> violations;
  int steps = 0;
  /// Every response and event with its time, to compare two runs.
  std::string trace;
};

/// With several shards, every message crosses between two of them.
ring_result check_ring(const troupe::testing::simulation_options& options, int shards = 1);

}  // namespace troupe::durable::scenarios
