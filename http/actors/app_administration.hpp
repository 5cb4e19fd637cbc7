// app_administration: the routes that inspect actors and operate apps. Independent of permissions:
// all of them are for administrators.
//
//   bound   8 MiB of JSON values in a page of pending work or dead letters; the remaining values
//           are `null`
#pragma once

#include "http/actors/actor_path.hpp"
#include "http/actors/actors_extension.hpp"
#include "http/actors/app_request.hpp"

namespace troupe::http {

/// GET /actors/v1/{app}/{type}/{key}
void inspect_actor(const exchange_ptr& call, const app_ptr& app, const actor_path& path);

/// Everything under /admin/v1/apps.
void add_app_routes(router& routes, const app_source& apps);

}  // namespace troupe::http
