// config_handler: the steps before every configuration route: parse and check the parameters.
// Independent of individual routes.
#pragma once

#include <functional>
#include <memory>

#include "http/wire/router.hpp"
#include "nacos/config/config_operations.hpp"
#include "nacos/http/administration/other_nodes.hpp"
#include "nacos/http/config/config_parameters.hpp"
#include "nacos/naming/connected_clients.hpp"

namespace troupe::http {

class guard;

using config_handler =
    std::function<void(config_centre&, const exchange_ptr&, const config_parameters&)>;
/// Parses and checks the parameters, then calls `handle`.
handler config_route(config_centre_ptr centre, config_dialect d, config_handler handle);
/// For local reads: catches up and repeats the request instead of responding with a first 404.
config_handler confirming_not_found(config_handler read);

void add_config_item_routes(router& routes, const config_centre_ptr& centre, const guard& access);
void add_config_history_routes(router& routes, const config_centre_ptr& centre);
/// `clients` may be null.
void add_config_listener_routes(router& routes, const config_centre_ptr& centre,
                                const std::shared_ptr<connected_clients>& clients,
                                const other_nodes& others, const guard& access);

}  // namespace troupe::http
