#include "nacos/http/config/config_handler.hpp"

#include <utility>

#include "nacos/http/config/config_routes.hpp"
#include "nacos/http/config/config_task.hpp"
#include "nacos/operations/nacos_parts.hpp"

namespace troupe::http {

handler config_route(config_centre_ptr centre, config_dialect d, config_handler handle) {
  return [centre = std::move(centre), d, handle = std::move(handle)](const exchange_ptr& call,
                                                                     const std::string&) {
    const auto p = config_parameters::of(call->form(), d);
    if (!p) return call->respond(p.error());
    if (auto bad = check_config_parameters(*p, is_search(call->request(), *p))) {
      return call->respond(std::move(*bad));
    }
    handle(*centre, call, *p);
  };
}

config_handler confirming_not_found(config_handler read) {
  return [read = std::move(read)](config_centre& centre, const exchange_ptr& call,
                                  const config_parameters& p) {
    const auto with = centre.shared_from_this();
    confirm_not_found(with, caller_of(call, p.dialect()),
                      [with, read, p](const caller& to) { read(*with, to.call, p); });
  };
}

std::shared_ptr<config_polls> add_config_routes(router& routes, const view_ptr& view,
                                                const server_options& options,
                                                boost::asio::io_context& io,
                                                const nacos_parts& parts, const guard& access) {
  config_listener_limits limits;
  // The remaining connections are reserved for other requests.
  limits.listeners_max = options.connections_max - options.connections_max / 10;
  auto polls = config_polls::open(io, parts.configs, limits);
  const auto centre = std::make_shared<config_centre>(view, options, parts.configs, polls);
  add_config_item_routes(routes, centre, access);
  add_config_history_routes(routes, centre);
  add_config_listener_routes(routes, centre, parts.naming.clients,
                             nodes_other_than(options.node, io, parts), access);
  return polls;
}

}  // namespace troupe::http
