// admin_routes: the interface by which tools administrate Nacos 3, /nacos/v3/admin and
// /nacos/v3/auth: other names for what earlier versions of the interface do. Knows nothing of how
// it is done. Configurations have routes of their own under these names.
#pragma once

#include "http/wire/router.hpp"

namespace troupe::http {

/// Behind all others: their handlers do the work.
void add_v3_admin_routes(router& routes);

}  // namespace troupe::http
