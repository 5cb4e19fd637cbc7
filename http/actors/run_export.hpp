// run_export: the route that returns a run's journal (durable/workers/journal_json.hpp).
// Independent of permissions: it is for administrators.
#pragma once

#include "http/actors/app_request.hpp"

namespace troupe::http {

/// GET /admin/v1/apps/{app}/journal with `type` and `key`: a linearizable read of a run in any
/// phase.
///
/// A response has about 1 MiB of the stored journal, or up to 16,384 records. If more follows, its
/// first member is `next`; repeat the request with that as `from`. A later page has only `records`,
/// `rows` or `unreadable`, and perhaps `next`. The list is always the last member, so pages can be
/// joined as text. The first page fixes where the journal ends, so they fit while the run goes on.
///
/// Errors: not_found; invalid_argument for an unknown parameter or a type that is no workflow;
/// refused if the run has been restarted, deleted or restored since the first page.
void export_journal(const exchange_ptr& call, const app_ptr& app);

}  // namespace troupe::http
