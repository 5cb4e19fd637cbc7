// run_operations: the routes with which an operator acts on one run of a workflow, or on a page of
// the runs that match a filter. Independent of permissions: all of them are for administrators.
#pragma once

#include <cstdint>

#include "http/actors/app_request.hpp"

namespace troupe::http {

enum class run_operation : std::uint8_t { cancel, resume, terminate, retry, retry_now, erase };

/// POST /admin/v1/apps/{app}/cancel-runs, and so on. Each run gets the `idempotency_key`, which may
/// be empty.
void operate_runs(const exchange_ptr& call, const app_ptr& app, run_operation operation,
                  const std::string& idempotency_key);

}  // namespace troupe::http
