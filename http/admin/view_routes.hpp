// view_routes: the backup of apps with several shards. docs/specification/administration.md.
#pragma once

#include <functional>
#include <memory>

#include "actors/blocking_work.hpp"
#include "http/wire/router.hpp"

namespace troupe {
class node;
}

namespace troupe::http {

/// Call the returned function before the node stops.
std::function<void()> add_view_routes(router& routes, const std::shared_ptr<node>& running,
                                      const std::shared_ptr<actors::blocking_work>& work);

}  // namespace troupe::http
