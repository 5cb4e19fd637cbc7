// kind_metrics: one series per kind and figure, however many groups the kind has. Independent of
// the route.
#pragma once

#include <vector>

#include "http/metrics/families.hpp"
#include "troupe/status.hpp"

namespace troupe::http {

/// Call it right after taking `node`, which brings the counters up to date.
void add_kind_metrics(const node_status& node, std::vector<metrics::MetricFamily>& all);

}  // namespace troupe::http
