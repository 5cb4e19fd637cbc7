// workers: registers and removes worker apps in a simulated cluster, and checks the responses.
// Independent of turns: the apps' shards count commands.
#pragma once

#include <string>

#include "tests/cluster/simulation/cluster.hpp"

namespace troupe::simulated {

/// A worker at each of the nodes `via` repeats its registration until it succeeds. All must get the
/// same one, which is then in cluster::worker_apps.
void register_workers(cluster& c, const std::string& name, const node_set& via);

/// Afterwards, a worker that is still running must not be able to register through any of `via`.
void remove_worker_app(cluster& c, const std::string& name, const node_set& via);

}  // namespace troupe::simulated
