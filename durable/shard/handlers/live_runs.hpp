// live_runs: connects the engine of a worker app's workflows (durable/workflow/live_run.hpp) to a
// shard, and keeps the rows that say which runs need a worker. Independent of who takes them.
#pragma once

#include "durable/shard/handlers/handler_run.hpp"
#include "durable/turns.hpp"

namespace troupe::durable {

/// Whether the shard handles the item itself, in a worker app.
[[nodiscard]] bool is_for_engine(const run_scope& scope, const work_item& item);

/// The turns of `search.runs`, or a page of the runs in `search.queue`.
found_turns read_run_turns(const run_scope& scope, const turn_search& search);
/// For a query for which is_for_engine() holds.
call_reply answer_for_run(const run_scope& scope, const work_item& query);

/// After a schema with live runs has become active: the engine takes the work that waits for them.
void offer_inboxes_to_engine(shard_write& w, const schema& active);

}  // namespace troupe::durable
