// run_export: the route that returns a run's journal (durable/workers/journal_json.hpp).
// Independent of permissions: it is for administrators.
#pragma once

#include "http/actors/app_request.hpp"

namespace troupe::http {

/// GET /admin/v1/apps/{app}/journal, which add_app_routes describes.
void export_journal(const exchange_ptr& call, const app_ptr& app);

}  // namespace troupe::http
