// outage_route: GET /admin/v1/outage; see docs/specification/administration.md#outage. Independent
// of how an outage is found, and of how it is shown.
#pragma once

#include <memory>

#include "http/routes.hpp"
#include "node/health_surveyor.hpp"

namespace troupe::http {

void add_outage_route(router& routes, const std::shared_ptr<groups::health_surveyor>& surveyor);

}  // namespace troupe::http
