// erasure_routes: starts and shows this node's part of an erasure.
// docs/specification/administration.md#erasure.
#pragma once

#include <functional>
#include <memory>

#include "http/wire/router.hpp"

namespace troupe {
class node;
}

namespace troupe::http {

/// Call the returned function before the node stops.
std::function<void()> add_erasure_routes(router& routes, const std::shared_ptr<node>& running);

}  // namespace troupe::http
