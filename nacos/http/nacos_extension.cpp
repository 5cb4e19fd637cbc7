#include "nacos/http/nacos_extension.hpp"

#include "nacos/config/config_polls.hpp"
#include "nacos/http/administration/admin_routes.hpp"
#include "nacos/http/config/config_routes.hpp"
#include "nacos/http/nacos_access.hpp"
#include "nacos/http/naming/naming_routes.hpp"
#include "nacos/operations/server_status.hpp"

namespace troupe::http {
namespace {

void add_naming_routes(router& routes, const view_ptr& view, const server_options& options,
                       const nacos_parts& parts, const other_nodes& others) {
  add_naming_instance_routes(routes, view, parts.naming, parts.access.accounts, options);
  add_naming_beat_routes(routes, view, parts.naming, options);
  add_naming_overlay_routes(routes, view, parts.naming, options);
  add_naming_service_routes(routes, view, parts.naming, options);
  add_naming_cluster_routes(routes, view, parts.naming, options);
  add_naming_catalog_routes(routes, view, parts.naming);
  add_naming_target_routes(routes, parts.naming, parts.access.accounts);
  add_naming_client_routes(routes, parts.naming, others, options);
  add_naming_subscriber_routes(routes, parts.naming, others);
  add_naming_operator_routes(routes, view, parts.naming, options);
  add_naming_server_routes(routes, view, parts.naming, parts.cluster);
}

/// Nacos's own addresses for the console and the metrics.
void add_aliases(router& routes, const server_options& options) {
  const response to_console{
      302, {}, {}, {{"Location", options.context_path.value_or("") + "/console/"}}};
  for (const auto* path : {"/nacos", "/nacos/", "/nacos/index.html"}) {
    routes.add("GET", path, [to_console](const exchange_ptr& call, const std::string&) {
      call->respond(to_console);
    });
  }
  routes.add("GET", "/nacos/actuator/prometheus", routes.find("GET", "/metrics"));
}

}  // namespace

extension nacos_extension(boost::asio::io_context& io, const view_ptr& view,
                          const server_options& options, const nacos_parts& parts) {
  const auto polls = std::make_shared<std::shared_ptr<config_polls>>();
  extension e;
  e.name = "nacos";
  e.add_routes = [&io, view, options, parts, polls](router& routes, const guard& access) {
    add_naming_routes(routes, view, options, parts, nodes_other_than(options.node, io, parts));
    *polls = add_config_routes(routes, view, options, io, parts, access);
    add_loader_routes(routes, view, io, parts);
    add_raft_operation_routes(routes, view, io, parts.cluster, parts.access);
    add_namespace_routes(routes, view, parts);
    add_server_state_routes(routes, view, parts);
    add_service_console_routes(routes, view, parts);
    add_aliases(routes, options);
    add_v3_admin_routes(routes);  // last: it translates to the routes above
  };
  e.need_of = nacos_need_of;
  e.reject = [parts](const request& r) { return closed_to(r, parts.naming, parts.takes_part_in); };
  // A group may be ready before the catalogue has been filled from it.
  e.check_readiness = [services = parts.naming.catalogue](std::vector<std::string>& reasons) {
    if (!services->is_loaded()) reasons.push_back(std::string(instances_group) + ": not loaded");
  };
  e.add_metrics = [parts](const node_status& node, std::vector<prometheus::MetricFamily>& all) {
    add_nacos_metrics(parts, node, all);
  };
  e.drain = [polls] { (*polls)->end(); };
  return e;
}

}  // namespace troupe::http
