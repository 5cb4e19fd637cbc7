// quota_metrics: the use of quotas, by kind and for the few groups that are closest to a limit, so
// that the number of series does not grow with the groups. Independent of the other metrics.
#pragma once

#include <vector>

#include "http/metrics/families.hpp"
#include "troupe/status.hpp"

namespace troupe::http {

/// Only a group's leader reports it. Without `names_groups`, only kinds are shown.
void add_quota_metrics(const node_status& node, bool names_groups,
                       std::vector<metrics::MetricFamily>& all);

}  // namespace troupe::http
