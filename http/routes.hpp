// routes: what this folder itself adds to the router; each folder below has a header of its own.
#pragma once

#include <memory>

#include "http/extension.hpp"
#include "http/wire/on_strand.hpp"
#include "http/wire/router.hpp"
#include "http/wire/server_options.hpp"

namespace troupe::groups {
class cluster_directory;
}

namespace troupe::http {

class account_table;
struct access_services;
struct metrics_sources;

void add_key_value_routes(router& routes, const view_ptr& view, const guard& door);
void add_admin_routes(router& routes, const view_ptr& view,
                      const std::shared_ptr<groups::cluster_directory>& directory);
void add_metrics_routes(router& routes, const view_ptr& view, const metrics_sources& from);
void add_settings_routes(router& routes, const view_ptr& view, const access_services& access,
                         const server_options& options, const std::vector<extension>& extensions);
void add_health_routes(router& routes, const view_ptr& view, const extensions_ptr& extensions);
void add_console_routes(router& routes, const std::shared_ptr<const account_table>& accounts,
                        const std::string& data_directory);

}  // namespace troupe::http
