// worker_apps: registers an app whose handlers run in workers. Independent of what the app's shards
// do. See docs/internals/membership.md#apps.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "cluster/planning/worker_app_rules.hpp"

namespace troupe {
class node;
}

namespace troupe::groups {

using registration_result = raft::expected<std::uint64_t, error>;

/// Creates the app unless it exists; safe to repeat and to race. Never blocks. `done` is called
/// once, on any thread, with the app's registration. This node then has the app, although its
/// shards may still be electing leaders. Errors: invalid_argument, refused, unknown_group (the app
/// of `wanted.registration` was removed). After any other, repeat the call.
void register_worker_app(node& on, worker_app_request wanted,
                         std::function<void(registration_result)> done);

}  // namespace troupe::groups
