// workers_extension: adds the routes of workers to the HTTP server
// (docs/specification/worker-protocol.md). Independent of how a node hosts its apps.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "http/actors/actors_extension.hpp"

namespace troupe::http {

/// Makes the cluster run the app. `instance` is that of an earlier call, or 0, and `done` gets the
/// app's. Error: unknown_group, if that instance was removed.
using app_registrar =
    std::function<void(const std::string& app, std::uint32_t shard_count, std::uint64_t instance,
                       std::function<void(raft::expected<std::uint64_t, error>)> done)>;

/// The workers of a development cluster may extend a schema without a new version.
extension workers_extension(const app_source& apps, const app_registrar& registrar,
                            bool is_development = false);

}  // namespace troupe::http
