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
class guard;
struct nacos_parts;

/// Returns the table of long polls.
std::shared_ptr<config_polls> add_config_routes(router& routes, const view_ptr& view,
                                                const server_options& options,
                                                boost::asio::io_context& io,
                                                const nacos_parts& parts, const guard& access);

}  // namespace troupe::http
