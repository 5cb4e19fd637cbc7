// backup_routes: backup and restore, if the server has a real node.
// docs/specification/administration.md.
#pragma once

#include <functional>

#include "http/wire/on_strand.hpp"
#include "http/wire/router.hpp"

namespace troupe::http {

/// Resumes a restore that was unfinished when the node last stopped. Call the returned function
/// before the node stops; it is empty if no routes were added.
std::function<void()> add_backup_routes(router& routes, const view_ptr& view);

}  // namespace troupe::http
