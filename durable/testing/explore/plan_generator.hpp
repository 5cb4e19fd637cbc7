// plan_generator: turns a seed into the actions of a plan. Independent of the simulation.
#pragma once

#include <vector>

#include "durable/testing/explore/plan.hpp"
#include "durable/testing/explore/scenario.hpp"
#include "raft/seed.hpp"

namespace troupe::durable::explorer {

/// Throws misuse if a message cannot be written into a plan.
std::vector<action> generate_actions(const scenario& declared, raft::chance& random, int nodes,
                                     int actions_max);

}  // namespace troupe::durable::explorer
