// admin_routes: the Nacos 3 administration API, /nacos/v3/admin and /nacos/v3/auth, as aliases of
// routes of earlier versions. Independent of how those are implemented. Configurations, and the
// naming routes whose fields differ, have their own handlers under these paths.
#pragma once

#include "http/wire/router.hpp"

namespace troupe::http {

/// Call after adding all other routes, whose handlers it reuses.
void add_v3_admin_routes(router& routes);

}  // namespace troupe::http
