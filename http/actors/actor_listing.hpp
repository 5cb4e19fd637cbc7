// actor_listing: GET /actors/v1/{app}/{type}, which finds actors by key prefix and indexed fields.
// docs/cookbook/find-and-expire.md. Independent of who may list; see actor_path.hpp.
//
//   bound   a page ends after 1 MiB of states and one more, or at 8 MiB of their JSON. A state
//           whose JSON is larger than that is `null`
#pragma once

#include "http/actors/actor_path.hpp"
#include "http/actors/app_request.hpp"

namespace troupe::http {

void list_actors(const exchange_ptr& call, const app_ptr& app, const actor_path& path,
                 const guard& door);

}  // namespace troupe::http
