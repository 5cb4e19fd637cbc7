// naming_routes: adds Nacos's /ns routes to the router. Each function is defined in the file of the
// same name.
#pragma once

#include "http/wire/on_strand.hpp"
#include "http/wire/router.hpp"
#include "http/wire/server_options.hpp"
#include "nacos/http/administration/other_nodes.hpp"

namespace troupe::http {

class account_table;
struct cluster_services;
struct naming_services;

void add_naming_instance_routes(router& routes, const view_ptr& view, const naming_services& naming,
                                const std::shared_ptr<const account_table>& accounts,
                                const server_options& options);
void add_naming_beat_routes(router& routes, const view_ptr& view, const naming_services& naming,
                            const server_options& options);
void add_naming_catalog_routes(router& routes, const view_ptr& view, const naming_services& naming);
void add_naming_client_routes(router& routes, const naming_services& naming,
                              const other_nodes& others, const server_options& options);
void add_naming_cluster_routes(router& routes, const view_ptr& view, const naming_services& naming,
                               const server_options& options);
void add_naming_operator_routes(router& routes, const view_ptr& view, const naming_services& naming,
                                const server_options& options);
void add_naming_overlay_routes(router& routes, const view_ptr& view, const naming_services& naming,
                               const server_options& options);
void add_naming_server_routes(router& routes, const view_ptr& view, const naming_services& naming,
                              const cluster_services& cluster);
void add_naming_subscriber_routes(router& routes, const naming_services& naming,
                                  const other_nodes& others);
void add_naming_target_routes(router& routes, const naming_services& naming,
                              const std::shared_ptr<const account_table>& accounts);
void add_naming_service_routes(router& routes, const view_ptr& view, const naming_services& naming,
                               const server_options& options);

}  // namespace troupe::http
