// overview_route: GET /admin/v1/overview, which counts the cluster's groups by kind, app and node,
// and lists one page of them; see docs/specification/administration.md#overview. Its size does not
// grow with the groups, and it wakes none. Independent of how it is shown.
#pragma once

#include <memory>

#include "http/routes.hpp"
#include "node/health_surveyor.hpp"

namespace troupe::http {

void add_overview_route(router& routes, const std::shared_ptr<groups::health_surveyor>& surveyor);

}  // namespace troupe::http
