// control_routes: an operator's decisions about a group's processor: pin a version, skip an entry,
// keep a replica (docs/how-to/troubleshoot.md#faulty-processors); and about the cluster's feature
// level (docs/how-to/upgrade.md). Any node takes them.
#pragma once

#include <memory>

#include "groups/replicas/control.hpp"
#include "http/wire/router.hpp"

namespace troupe::http {

void add_control_routes(router& routes, const std::shared_ptr<node>& running);

}  // namespace troupe::http
