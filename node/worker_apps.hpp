// worker_apps: registers an app whose handlers run in workers. Independent of what the app's shards
// do. See docs/internals/placement.md.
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

/// Deletes the app with its data, unless `registration` is no longer that of the app. `done` is
/// called once, on any thread.
void remove_worker_app(node& on, const std::string& name, std::uint64_t registration,
                       std::function<void(error)> done);

}  // namespace troupe::groups
