// quotas: floods a tenant that has a quota, and checks what it has stored. Independent of the
// faults that happen meanwhile.
#pragma once

#include <functional>
#include <string>

#include "tests/cluster/simulation/cluster.hpp"

namespace troupe::simulated {

/// For a new group. `disturb` starts a fault that passes by itself within eight timeouts. The group
/// has no limit afterwards.
void flood_limited_tenant(cluster& c, const std::string& group,
                          const std::function<void()>& disturb);

}  // namespace troupe::simulated
