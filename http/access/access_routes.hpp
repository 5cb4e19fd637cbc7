// access_routes: the routes of accounts, roles, permissions and service tokens.
#pragma once

#include "http/wire/on_strand.hpp"
#include "http/wire/router.hpp"

namespace troupe::http {

struct access_services;

void add_account_routes(router& routes, const view_ptr& view, const access_services& access);
void add_import_mark_routes(router& routes, const view_ptr& view);
void add_token_routes(router& routes, const view_ptr& view, const access_services& access,
                      const std::function<std::uint64_t()>& now_ms);

}  // namespace troupe::http
