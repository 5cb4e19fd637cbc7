// actor_events: an actor's events as a long poll or as server-sent events. A stream is a loop of
// polls, so it holds at most one poll's events. Independent of how events are stored.
#pragma once

#include "http/actors/actor_path.hpp"
#include "http/actors/app_request.hpp"

namespace troupe::http {

class guard;

/// GET /actors/v1/{app}/{type}/{key}/events. A stream passes `door` again before each poll.
void watch_actor(const exchange_ptr& call, const app_ptr& app, const actor_path& path,
                 const guard& door);

}  // namespace troupe::http
