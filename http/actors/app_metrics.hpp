// app_metrics: the Prometheus metrics of apps. No label contains an actor's key.
#pragma once

#include <memory>
#include <vector>

#include "durable/host/hosted_app.hpp"
#include "groups/cluster_view.hpp"
#include "http/metrics/families.hpp"

namespace troupe::http {

/// Adds nothing if there are no apps.
void add_app_metrics(const std::vector<std::shared_ptr<durable::hosted_app>>& apps,
                     const node_status& node, std::vector<metrics::MetricFamily>& all);

}  // namespace troupe::http
