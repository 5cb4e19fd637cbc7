// config_routes: adds Nacos's /cs routes to the router.
#pragma once

#include <memory>

#include "http/wire/on_strand.hpp"
#include "http/wire/router.hpp"
#include "http/wire/server_options.hpp"

namespace boost::asio {
class io_context;
}

namespace troupe::http {

class config_polls;
class config_table;
class connected_clients;

/// Returns the table of long polls. `clients` may be null.
std::shared_ptr<config_polls> add_config_routes(router& routes, const view_ptr& view,
                                                const server_options& options,
                                                boost::asio::io_context& io,
                                                const std::shared_ptr<config_table>& table,
                                                const std::shared_ptr<connected_clients>& clients);

}  // namespace troupe::http
