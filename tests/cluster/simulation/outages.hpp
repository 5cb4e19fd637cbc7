// outages: kills, pauses, cuts off and removes nodes, and compares the outage that the nodes report
// with what the simulation knows has happened.
#pragma once

#include "tests/cluster/simulation/cluster.hpp"

namespace troupe::simulated {

/// The program must have the kind `tenant`.
void compare_outages(cluster& c);

}  // namespace troupe::simulated
