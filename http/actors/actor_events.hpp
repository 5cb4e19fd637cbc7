// actor_events: the event_feed of one actor. Independent of how events are stored and sent.
#pragma once

#include "http/actors/actor_path.hpp"
#include "http/actors/app_request.hpp"

namespace troupe::http {

class guard;

/// GET /actors/v1/{app}/{type}/{key}/events. It passes `door` again before it sends events.
void watch_actor(const exchange_ptr& call, const app_ptr& app, const actor_path& path,
                 const guard& door);

}  // namespace troupe::http
