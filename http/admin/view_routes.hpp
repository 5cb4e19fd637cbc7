// view_routes: the backup of kinds, and of apps with several shards.
// docs/specification/administration.md.
#pragma once

#include <memory>

#include "actors/blocking_work.hpp"
#include "http/wire/router.hpp"

namespace troupe::durable {
class app_views;
}

namespace troupe::http {

void add_view_routes(router& routes, const std::shared_ptr<durable::app_views>& views,
                     const std::shared_ptr<actors::blocking_work>& work);

}  // namespace troupe::http
