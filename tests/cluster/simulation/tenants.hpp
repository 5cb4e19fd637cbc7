// tenants: creates and removes the groups of a kind in a simulated cluster, and checks what every
// node says of them afterwards. Independent of the faults that happen meanwhile.
#pragma once

#include <string>

#include "tests/cluster/simulation/cluster.hpp"

namespace troupe::simulated {

/// Asks all of `via` at once. The group is then in cluster::tenants. If it is timed, a client
/// follows it from then on, with queries that wait.
void create_tenant(cluster& c, const std::string& group, const node_set& via);

/// Afterwards, each of `via` must reject a write to it.
void remove_tenant(cluster& c, const std::string& group, const node_set& via);
/// Cuts off the group's leader first, which must not serve a read afterwards.
void remove_leased_tenant(cluster& c, const std::string& group);

/// In a healthy cluster without writes: each follower is up to date, and no deadline stays due.
void verify_deadlines_and_followers(cluster& c);

/// In a healthy cluster: no node keeps anything of a removed group, and nor does the directory.
void verify_removals(cluster& c);

}  // namespace troupe::simulated
