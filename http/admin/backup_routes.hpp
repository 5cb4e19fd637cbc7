// backup_routes: backup and restore, where the server has a real node behind it. docs/backup.md.
#pragma once

#include <functional>

#include "http/wire/on_strand.hpp"
#include "http/wire/router.hpp"

namespace boost::asio {
class io_context;
}

namespace troupe::http {

/// Goes on with a restore that the node's last life left unfinished. What is returned ends that for
/// now, and is to be called before the node stops; empty where there are no routes.
std::function<void()> add_backup_routes(router& routes, const view_ptr& view,
                                        boost::asio::io_context& io);

}  // namespace troupe::http
