// run_wait: holds the query `status` of a workflow's run until the run has ended. It waits in an
// ordinary poll of the run's events, so steps do not wake it. Independent of the run's engine.
//
// It also waits for a run that has not started yet, and returns early if the run is deleted or the
// node stops. The response has Preference-Applied. The wait counts as a watch, and is not part of
// `timeout_ms`.
#pragma once

#include <chrono>
#include <optional>

#include "http/actors/app_request.hpp"

namespace troupe::http {

class guard;

/// Reads `Prefer: wait=SECONDS`, and lowers it to the longest wait of a poll.
or_refusal<std::optional<std::chrono::seconds>> read_run_wait(const request& r);

/// Like hosted_app::query() for `status`. Call it on the connection's strand. It completes early if
/// the run is deleted, and not at all if it has responded that the user has lost the permission.
void wait_for_run(const exchange_ptr& call, const app_ptr& app, durable::actor_query status,
                  const query_options& options, std::chrono::seconds wait, const guard& door,
                  completion done);

}  // namespace troupe::http
