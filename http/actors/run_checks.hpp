// run_checks: lets a worker validate a run's input or signal before the call is proposed, because
// the schema lacks rules such as "a positive number". The run validates them again, so a call may
// pass unchecked when no worker responds. Independent of JSON.
#pragma once

#include "http/actors/app_request.hpp"

namespace troupe::http {

/// Proposes any command, unless a worker finds it invalid. The check counts against the timeout.
void check_and_propose(const app_ptr& app, const durable::schema& active, std::uint32_t shard,
                       durable::call_command&& command, const propose_options& options,
                       completion done);

}  // namespace troupe::http
