// control_routes: an operator's decisions about a group's processor: pin a version, skip an entry,
// keep a replica. Any node takes them. docs/how-to/repair-a-processor.md.
#pragma once

#include <memory>

#include "groups/replicas/control.hpp"
#include "http/wire/router.hpp"

namespace troupe::http {

void add_control_routes(router& routes, const std::shared_ptr<node>& running);

}  // namespace troupe::http
