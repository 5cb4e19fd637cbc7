// nacos_extension: everything that Nacos adds to the HTTP server. Independent of sockets and gRPC.
#pragma once

#include "http/extension.hpp"
#include "http/wire/on_strand.hpp"
#include "http/wire/server_options.hpp"
#include "nacos/operations/nacos_parts.hpp"

namespace boost::asio {
class io_context;
}

namespace troupe::http {

extension nacos_extension(boost::asio::io_context& io, const view_ptr& view,
                          const server_options& options, const nacos_parts& parts);

// Each of these is defined in the file of its name.
void add_loader_routes(router& routes, const view_ptr& view, boost::asio::io_context& io,
                       const nacos_parts& parts);
void add_raft_operation_routes(router& routes, const view_ptr& view, boost::asio::io_context& io,
                               const cluster_services& cluster, const access_services& access);
void add_namespace_routes(router& routes, const view_ptr& view, const nacos_parts& parts);
void add_server_state_routes(router& routes, const view_ptr& view, const nacos_parts& parts);
void add_service_console_routes(router& routes, const view_ptr& view, const nacos_parts& parts);
void add_nacos_metrics(const nacos_parts& from, const node_status& node,
                       std::vector<prometheus::MetricFamily>& all);

}  // namespace troupe::http
