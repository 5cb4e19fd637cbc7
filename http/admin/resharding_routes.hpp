// resharding_routes: the routes that begin, show and cancel a change of an app's shard count
// (docs/specification/administration.md). Independent of its steps.
#pragma once

#include <functional>
#include <memory>

#include "actors/blocking_work.hpp"
#include "http/wire/router.hpp"

namespace troupe {
class node;
}

namespace troupe::http {

/// Also starts the node's resharder. Returns the function that stops it.
std::function<void()> add_resharding_routes(router& routes, const std::shared_ptr<node>& running,
                                            const std::shared_ptr<actors::blocking_work>& work);

}  // namespace troupe::http
