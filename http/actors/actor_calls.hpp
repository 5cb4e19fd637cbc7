// actor_calls: runs an actor's command or query with JSON in and out. Independent of permissions.
#pragma once

#include "http/actors/actor_path.hpp"
#include "http/actors/app_request.hpp"

namespace troupe::http {

/// POST /actors/v1/{app}/{type}/{key}/{name}. Makes one attempt: the client retries.
void call_actor(const exchange_ptr& call, const app_ptr& app, const actor_path& path);

}  // namespace troupe::http
