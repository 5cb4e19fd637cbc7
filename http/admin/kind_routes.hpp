// kind_routes: creates, removes, lists, places and limits groups. See
// docs/specification/administration.md.
// Independent of how that is done.
#pragma once

#include <memory>

#include "http/wire/router.hpp"

namespace troupe {
class node;
}

namespace troupe::http {

void add_kind_routes(router& routes, const std::shared_ptr<node>& running);

}  // namespace troupe::http
