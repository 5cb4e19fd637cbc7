// actor_calls: runs an actor's command or query with JSON in and out.
#pragma once

#include "http/actors/actor_path.hpp"
#include "http/actors/app_request.hpp"

namespace troupe::http {

class guard;

/// POST /actors/v1/{app}/{type}/{key}/{name}. Makes one attempt: the client retries. It confirms
/// the permission if it may send the call by another schema than the program's.
void call_actor(const exchange_ptr& call, const app_ptr& app, const actor_path& path,
                const guard& door);

}  // namespace troupe::http
