// health_report: the parts of a node's health report that only the server knows: its settings, its
// modules' readiness, its apps and its machine. Independent of the rules.
#pragma once

#include "actors/gather.hpp"
#include "cluster/health/report.hpp"
#include "http/server.hpp"
#include "server/module_host.hpp"

namespace troupe::apps {

/// A groups::health_surveyor::describer. Blocks.
void describe_server(const server_assembly& server, const http::server& web,
                     const actors::gather<health::node_report>& report);

}  // namespace troupe::apps
