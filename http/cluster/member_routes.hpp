// member_routes: the routes that list the nodes of the cluster.
#pragma once

#include "http/wire/on_strand.hpp"
#include "http/wire/router.hpp"

namespace troupe::http {

struct cluster_services;

void add_cluster_routes(router& routes, const view_ptr& view, const cluster_services& cluster);

}  // namespace troupe::http
