// placement_metrics: the directory as Prometheus metrics. Sends no requests to other nodes.
#pragma once

#include <vector>

#include "cluster/directory/cluster_directory.hpp"
#include "http/extension.hpp"

namespace troupe::http {

/// Only the directory's leader reports on the cluster, so that a partitioned node raises no alert.
void add_placement_metrics(const groups::cluster_directory& directory,
                           std::vector<prometheus::MetricFamily>& all);

}  // namespace troupe::http
