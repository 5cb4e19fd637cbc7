// advice: adapts the remedies of `doctor` to a local cluster. The nodes do not know what started
// them, so their own remedies assume systemd. Independent of requests.
#pragma once

#include "apps/ctl/local/control.hpp"

namespace troupe::apps::local {

/// `troupectl local WORDS`, with the option that selects this cluster if it needs one.
std::string command_line(const cluster_status& nodes, const std::string& words);

/// `finding` is one of GET /admin/v1/health.
void adapt_remedy(nlohmann::json& finding, const cluster_status& nodes);

}  // namespace troupe::apps::local
