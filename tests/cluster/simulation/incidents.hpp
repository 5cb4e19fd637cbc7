// incidents: the failures and operator mistakes that a seed chooses from. Each begins with a
// healthy cluster, and may leave it in any state that the advice has to repair.
#pragma once

#include <span>
#include <string_view>

#include "tests/cluster/simulation/cluster.hpp"

namespace troupe::simulated {

enum class fleet_need : std::uint8_t { any, with, without };

struct incident {
  std::string_view name;
  void (*happen)(cluster&);
  bool needs_placement = false;
  fleet_need fleet = fleet_need::any;
  bool needs_tenants = false;
  bool excludes_placement = false;
  bool needs_leases = false;
};

/// All of them. A seed draws only from the first drawn_incident_count().
std::span<const incident> incidents();
std::size_t drawn_incident_count();
/// It needs the kind `bank`, so no seed draws it: it follows the others if there are banks.
const incident& banks_incident();

}  // namespace troupe::simulated
