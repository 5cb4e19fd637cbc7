// access_routes: the routes of accounts, roles and permissions.
#pragma once

#include "http/wire/on_strand.hpp"
#include "http/wire/router.hpp"

namespace troupe::http {

struct access_services;

void add_account_routes(router& routes, const view_ptr& view, const access_services& access);

}  // namespace troupe::http
